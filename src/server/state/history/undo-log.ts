import type { KeySelection } from "../../../model/index.ts";
import type { ChangeLog } from "../change-log.ts";
import type { StateTables } from "../tables/tables.ts";
import { findRule, iterateUnder, toUndoRecord } from "./record.ts";
import type { UndoRecord } from "./tables.ts";

export interface UndoLog {
  readonly isDurable: boolean;
  /** All changes of the selected keys and some of others, newest first, and then a `start`. */
  readonly records: Iterable<UndoRecord>;
}

/**
 * Opens the durable history of the selected keys or the change log, whichever reaches further back.
 * Later writes do not appear in the result, so it can be read over several ticks.
 */
export function openUndoLog(
  { tables, changes }: { readonly tables: StateTables; readonly changes: ChangeLog },
  selection: KeySelection,
  prefersDurable: boolean,
): UndoLog {
  const rule = findRule(tables, selection.key);
  if (rule === undefined || (changes.floor < rule.startIndex && !prefersDurable))
    return { isDurable: false, records: readRecent(changes, changes.end, selection) };
  const rows = iterateUnder(tables.history.rows.freeze(), rule.prefix);
  const start = buildStart(selection, rule.startIndex, rule.startTimeMs);
  return { isDurable: true, records: readDurable(rows, start) };
}

function* readDurable(rows: Iterable<UndoRecord>, start: UndoRecord): Generator<UndoRecord> {
  yield* rows;
  yield start;
}

function* readRecent(log: ChangeLog, end: number, selection: KeySelection): Generator<UndoRecord> {
  for (let at = end - 1; at >= log.start && log.getIndex(at) > log.floor; at--) {
    const change = log.get(at);
    if (change.kind !== "instance")
      yield toUndoRecord(change, log.getIndex(at), log.getStamp(at), selection.key);
  }
  yield buildStart(selection, log.floor, log.floorTimeMs);
}

function buildStart({ key }: KeySelection, index: number, timeMs: number): UndoRecord {
  return { index, timeMs, writer: "", action: "start", key, before: [] };
}
