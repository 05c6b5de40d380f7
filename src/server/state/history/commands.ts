import type { ByteString } from "../../../lib/util/byte-string.ts";
import { getPrefixRangeEnd } from "../../../lib/util/collections/cow-tree.ts";
import { quoteGoBytes } from "../../../lib/util/encoding/go-quote.ts";
import { byteStringSchema, integerSchema, optional, record } from "../../../lib/util/schema.ts";
import type {
  HistoryShortage,
  KeySelection,
  RetentionLimits,
  RetentionRule,
} from "../../../model/index.ts";
import {
  historyShortageSchema,
  keySelectionSchema,
  retentionLimitsSchema,
  selectsKey,
} from "../../../model/index.ts";
import { defineCommand, wrapVoidCommand } from "../command.ts";
import { CommandRejectedError } from "../outcome.ts";
import { REPLAY_RULES } from "../replay-rules.ts";
import type { Restore } from "../restore/context.ts";
import type { Steps } from "../steps.ts";
import type { StateTables } from "../tables/tables.ts";
import type { WriteTx } from "../tx.ts";
import { ENTRY_COPY_COST, iterateUnder, listOverlappingRules } from "./record.ts";
import type { HistoryRow } from "./tables.ts";
import { releaseName } from "./writer-names.ts";

/** The leader checks every rule several times a second. */
const MAX_RETENTION_RULES = 256;

interface RetainCommand {
  readonly prefix: ByteString;
  readonly limits?: RetentionLimits | undefined;
}
interface TrimCommand {
  readonly prefix: ByteString;
  readonly upTo: number;
  /** Set if the last of these changes has not reached its age. */
  readonly shortenedBy?: HistoryShortage | undefined;
}

export const HISTORY_COMMANDS = {
  "history.retain": defineCommand({
    number: 30,
    since: 7,
    body: record<RetainCommand>({
      prefix: byteStringSchema,
      limits: optional(retentionLimitsSchema),
    }),
    apply: wrapVoidCommand(setRule),
  }),
  "history.trim": defineCommand({
    number: 31,
    since: 7,
    body: record<TrimCommand>({
      prefix: byteStringSchema,
      upTo: integerSchema,
      shortenedBy: optional(historyShortageSchema),
    }),
    apply: wrapVoidCommand((tx, body: TrimCommand) => tx.defer(trim(tx, body))),
  }),
  "history.purge": defineCommand({
    number: 32,
    since: 7,
    body: keySelectionSchema,
    apply: wrapVoidCommand((tx, body: KeySelection) => {
      tx.changes.push({ kind: "purge", ...body });
      tx.tables.receipts.purge((key) =>
        body.recurse ? key.startsWith(body.key) : key === body.key,
      );
      tx.defer(purge(tx.tables, body));
    }),
  }),
};

function setRule({ tables, index, stamp }: WriteTx, { prefix, limits }: RetainCommand): void {
  const [rule] = listOverlappingRules(tables, prefix);
  if (rule !== undefined && rule.prefix !== prefix)
    throw new CommandRejectedError(
      `The prefix overlaps ${quoteGoBytes(rule.prefix)}, which has durable history. Change that rule instead`,
      "conflict",
    );
  if (limits === undefined) {
    tables.retention.remove(prefix);
    deleteHistory(tables, prefix);
    return;
  }
  if (rule === undefined && tables.retention.rows.size >= MAX_RETENTION_RULES)
    throw new CommandRejectedError(
      `At most ${MAX_RETENTION_RULES} prefixes can have durable history`,
      "conflict",
    );
  tables.retention.put({
    prefix,
    startIndex: index,
    startTimeMs: stamp.timeMs,
    ...(rule && omitShortage(rule)),
    ...limits,
  });
}

function deleteHistory({ history, writerNames }: StateTables, prefix: string): void {
  history.rows.deletePrefix(prefix);
  writerNames.rows.deletePrefix(prefix);
}

function omitShortage({ shortenedBy: _, ...rule }: RetentionRule): RetentionRule {
  return rule;
}

/** Yields the rows of a rule, oldest first. The caller may delete them meanwhile. */
export function* iterateOldestRows(
  { history }: StateTables,
  prefix: string,
): Generator<HistoryRow> {
  let id = history.rows.below(getPrefixRangeEnd(prefix) ?? "\uffff");
  for (; id?.startsWith(prefix); id = history.rows.below(id)) {
    const row = history.rows.get(id);
    if (row !== undefined) yield row;
  }
}

function* trim(
  { tables, recordedVersion }: WriteTx,
  { prefix, upTo, shortenedBy }: TrimCommand,
): Steps {
  const rule = tables.retention.rows.get(prefix);
  if (rule === undefined) return;
  let last: HistoryRow | undefined;
  for (const row of iterateOldestRows(tables, prefix)) {
    if (row.index > upTo) break;
    last = tables.history.remove(row.id);
    releaseName(tables.writerNames, prefix, row);
    yield 1 + row.before.length * ENTRY_COPY_COST;
  }
  if (last === undefined) return;
  const shortage = recordedVersion >= REPLAY_RULES.historyShortage &&
    shortenedBy && { shortenedBy };
  tables.retention.put({
    ...omitShortage(rule),
    startIndex: last.index,
    startTimeMs: last.timeMs,
    ...shortage,
  });
}

/** Deletes the durable versions of the selected keys. */
function* purge(tables: StateTables, purged: KeySelection): Steps {
  const { history } = tables;
  for (const rule of listOverlappingRules(tables, purged.key)) {
    if (selectsKey(purged, rule.prefix, true)) deleteHistory(tables, rule.prefix);
    for (const row of iterateUnder(history.rows.freeze(), rule.prefix)) {
      const before = row.before.filter(({ key }) => !selectsKey(purged, key));
      const isPrefix = row.action === "delete-tree" || row.action === "purge-tree";
      const isPurged = selectsKey(purged, row.key, isPrefix);
      if (isPurged) {
        history.remove(row.id);
        releaseName(tables.writerNames, rule.prefix, row);
      } else if (before.length < row.before.length) history.put({ ...row, before });
      yield (isPurged ? 1 : ENTRY_COPY_COST) + row.before.length * ENTRY_COPY_COST;
    }
  }
}

/**
 * Resets the history in a restored state. The backup's history lacks the writes that the
 * restore discards, and may have values that were purged since.
 */
export function* restartHistory({ restored, index, timeMs = 0 }: Restore): Steps {
  restored.history.rows.deletePrefix("");
  for (const rule of restored.retention.rows.valuesUnder("")) {
    restored.retention.put({ ...omitShortage(rule), startIndex: index, startTimeMs: timeMs });
    yield 1;
  }
}

/** Deletes the names in a restored state, whose history starts again. */
export function* forgetWriterNames({ writerNames }: StateTables): Steps {
  writerNames.rows.deletePrefix("");
  yield 1;
}
