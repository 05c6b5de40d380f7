import { CowTree } from "../../../lib/util/collections/cow-tree.ts";
import type { KeyEvent, KeySelection } from "../../../model/index.ts";
import type { ChangeLog } from "../change-log.ts";
import type { StateTables } from "../tables/tables.ts";
import { findRule, iterateUnder, toUndoRecord } from "./record.ts";
import type { UndoRecord } from "./tables.ts";
import { findNameRow } from "./writer-names.ts";

export interface UndoLog {
  readonly isDurable: boolean;
  /** All changes of the selected keys and some of others, newest first, and then a `start`. */
  readonly records: Iterable<UndoRecord>;
  /** Returns the name of a record's writer, and its message, as far as they exist. */
  readonly attribute: (record: KeyEvent) => Pick<KeyEvent, "writerName" | "message">;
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
    return {
      isDurable: false,
      records: readRecent(changes, changes.end, selection),
      attribute: ({ writerName, message }) => omitEmpty(writerName, message),
    };
  const rows = iterateUnder(tables.history.rows.freeze(), rule.prefix);
  const start = buildStart(selection, rule.startIndex, rule.startTimeMs);
  const names = CowTree.from(tables.writerNames.rows.freeze());
  return {
    isDurable: true,
    records: readDurable(rows, start),
    attribute: (row) => omitEmpty(findNameRow(names, rule.prefix, row)?.name, row.message),
  };
}

function omitEmpty(writerName = "", message = ""): Pick<KeyEvent, "writerName" | "message"> {
  return { ...(writerName !== "" && { writerName }), ...(message !== "" && { message }) };
}

function* readDurable(rows: Iterable<UndoRecord>, start: UndoRecord): Generator<UndoRecord> {
  yield* rows;
  yield start;
}

function* readRecent(log: ChangeLog, end: number, selection: KeySelection): Generator<UndoRecord> {
  for (let at = end - 1; at >= log.start && log.getIndex(at) > log.floor; at--) {
    const change = log.get(at);
    if (change.kind === "instance") continue;
    const record = toUndoRecord(change, log.getIndex(at), log.getStamp(at), selection.key);
    const writerName = record.writer === "" ? undefined : log.getWriterName(at);
    yield writerName ? { ...record, writerName } : record;
  }
  yield buildStart(selection, log.floor, log.floorTimeMs);
}

function buildStart({ key }: KeySelection, index: number, timeMs: number): UndoRecord {
  return { index, timeMs, writer: "", action: "start", key, before: [] };
}
