import { getPrefixRangeEnd, type TreeView } from "../../../lib/util/collections/cow-tree.ts";
import type { KeyEvent, KvEntry, RetentionRule } from "../../../model/index.ts";
import type { Change, KeyChange } from "../change-log.ts";
import { SNAPSHOT_CHUNK_BYTES } from "../limits.ts";
import { REPLAY_RULES } from "../replay-rules.ts";
import { measureKvEntry } from "../size.ts";
import type { Steps } from "../steps.ts";
import type { StateTables } from "../tables/tables.ts";
import type { WriteTx } from "../tx.ts";
import type { WriteStamp } from "../write-stamp.ts";
import { buildHistoryId, type UndoRecord } from "./tables.ts";
import { findCurrentName, retainName } from "./writer-names.ts";

/** Copying a reference to an entry costs about a tenth of changing a row. */
export const ENTRY_COPY_COST = 0.1;

/** Returns the rule whose prefix starts `key`. */
export function findRule({ retention }: StateTables, key: string): RetentionRule | undefined {
  const prefix = retention.rows.below(`${key}\0`);
  return prefix !== undefined && key.startsWith(prefix) ? retention.rows.get(prefix) : undefined;
}

/** Returns the rules that cover any key under `prefix`. */
export function listOverlappingRules(
  tables: StateTables,
  prefix: string,
): readonly RetentionRule[] {
  const rule = findRule(tables, prefix);
  return rule === undefined ? tables.retention.rows.valuesUnder(prefix) : [rule];
}

export function* iterateUnder<Row>(tree: TreeView<Row>, prefix: string): Generator<Row> {
  for (const [, row] of tree.entries(prefix, getPrefixRangeEnd(prefix))) yield row;
}

/** Describes how to undo a change. Of a deleted tree, it includes the entries under `prefix`. */
export function toUndoRecord(
  change: Exclude<Change, { readonly kind: "instance" }>,
  index: number,
  stamp: WriteStamp,
  prefix: string,
): UndoRecord {
  const record = describeChange(change, index, stamp, prefix);
  // A read that began before a purge learns of it from the erased changes, without its writer.
  if (change.kind === "erased") return { ...record, writer: "" };
  return stamp.message === undefined ? record : { ...record, message: stamp.message };
}

function describeChange(
  change: Exclude<Change, { readonly kind: "instance" }>,
  index: number,
  { timeMs, writer }: WriteStamp,
  prefix: string,
): UndoRecord {
  if (change.kind === "tree") {
    const before = iterateUnder(change.before, prefix);
    return { index, timeMs, writer, action: "delete-tree", key: change.prefix, before };
  }
  if (change.kind !== "key") {
    const action = change.recurse ? "purge-tree" : "purge";
    return { index, timeMs, writer, action, key: change.key, before: [] };
  }
  const before = change.before === undefined ? [] : [change.before];
  return { index, timeMs, writer, action: getAction(change), key: change.key, before };
}

function getAction({ before, after, cause }: KeyChange): KeyEvent["action"] {
  if (cause === "expiry") return "expire";
  if (cause === "session") return after === undefined ? "session-delete" : "session-unlock";
  if (after === undefined) return "delete";
  if (after.session === (before?.session ?? "")) return "set";
  return after.session === "" ? "unlock" : "lock";
}

/** Stores a command's changes under the prefixes that have durable history. */
export function* recordHistory(tx: WriteTx): Steps {
  const { tables, changes, index, stamp } = tx;
  const keepsNames = tx.recordedVersion >= REPLAY_RULES.attribution;
  const writerName = findCurrentName(tables.objects, stamp.writer);
  let position = 0;
  for (const change of changes) {
    if (change.kind === "instance") continue;
    const isTree = change.kind === "tree";
    const key = isTree ? change.prefix : change.key;
    const isPrefix = isTree || (change.kind === "purge" && change.recurse);
    const rules = isPrefix ? listOverlappingRules(tables, key) : [findRule(tables, key)];
    for (const rule of rules) {
      if (rule === undefined) continue;
      const undo = toUndoRecord(change, index, stamp, rule.prefix);
      for (const before of splitEntries(undo.before)) {
        if (isTree && before.length === 0) continue;
        tables.history.put({ id: buildHistoryId(rule.prefix, index, position++), ...undo, before });
        if (keepsNames) retainName(tables.writerNames, rule.prefix, undo, writerName);
        yield 1 + before.length * ENTRY_COPY_COST;
      }
    }
    yield ENTRY_COPY_COST;
  }
}

/** Splits entries into at least one group, each of about the size of a snapshot's chunk. */
function* splitEntries(entries: Iterable<KvEntry>): Generator<readonly KvEntry[]> {
  const group: KvEntry[] = [];
  let bytes = 0;
  for (const entry of entries) {
    if (bytes >= SNAPSHOT_CHUNK_BYTES) {
      yield group.splice(0);
      bytes = 0;
    }
    group.push(entry);
    bytes += measureKvEntry(entry.key, entry);
  }
  // A copy has no spare capacity.
  yield group.slice();
}
