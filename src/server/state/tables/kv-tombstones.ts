import type { ByteString } from "../../../lib/util/byte-string.ts";
import { type CowTree, getPrefixRangeEnd } from "../../../lib/util/collections/cow-tree.ts";
import { integerSchema, record, stringSchema } from "../../../lib/util/schema.ts";
import { defineCommand, wrapVoidCommand } from "../command.ts";
import type { CommandOutcome } from "../outcome.ts";
import { REPLAY_RULES } from "../replay-rules.ts";
import type { Steps } from "../steps.ts";
import type { WriteTx } from "../tx.ts";
import type { StateTables } from "./tables.ts";

/** Tombstones that one step of `kv.reap` rewrites. Subtrees that it drops whole do not count. */
const TOMBSTONES_PER_REAP_STEP = 50_000;
/*
 * A tombstone keeps the index of a deletion, so that the index of each enclosing prefix rises.
 * Compaction frees it without changing the index of any prefix that still has keys: it moves the
 * deletion's index to the longest such prefix, in `prefixIndexes`.
 */

/**
 * How many tombstones one `kv.compact` visits and frees, so that it takes a few milliseconds. Both
 * determine the command's effect, so changing them needs a new log version.
 */
const MAX_VISITED_TOMBSTONES = 16_384;
const MAX_COMPACTION_STEPS = 512;

interface CompactCommand {
  /** Tombstones with a higher index stay. */
  readonly upTo: number;
  /** The key at which to start. */
  readonly from: string;
}

export const KV_TOMBSTONE_COMMANDS = {
  /** Deletes tombstones and forgets their indexes. Used only while `kv.compact` is unavailable. */
  "kv.reap": defineCommand({
    number: 2,
    since: 0,
    body: record<{ readonly upTo: number }>({ upTo: integerSchema }),
    apply: wrapVoidCommand((tx, { upTo }) => tx.defer(reapTombstones(tx.tables, upTo))),
  }),
  /** Compacts a batch of tombstones. Returns the key at which to continue, if any remain. */
  "kv.compact": defineCommand({
    number: 24,
    since: 6,
    body: record<CompactCommand>({ upTo: integerSchema, from: stringSchema }),
    neverHalfDone: true,
    apply: (tx, body): CommandOutcome<string | undefined> => ({
      kind: "done",
      value: compactTombstones(tx.tables, body),
    }),
  }),
};

/** Records the deletion of a key. */
export function addTombstone(tx: WriteTx, key: ByteString): void {
  tx.tables.tombstones.rows.set(key, tx.index);
  tx.bump("tombstones");
  tx.emit({ kind: "tombstone", index: tx.index });
}

/** Records the deletion of all keys under a prefix with a single tombstone. */
export function addTreeTombstone(tx: WriteTx, prefix: ByteString): void {
  if (prefix === "" && tx.recordedVersion < REPLAY_RULES.tombstoneIndexes) return;
  tx.tables.prefixIndexes.rows.deletePrefix(prefix);
  addTombstone(tx, prefix);
}

/** Returns the index of the last write or deletion under a prefix that has keys. */
export function getPrefixIndex(tables: StateTables, prefix: string): number {
  return Math.max(
    tables.kv.rows.maxUnder(prefix),
    tables.tombstones.rows.maxUnder(prefix),
    tables.prefixIndexes.rows.maxUnder(prefix),
  );
}

/**
 * Returns the index of the last deletion that may have covered a name, or 0. That is the newest
 * tombstone of the name or one of its prefixes, or the newest tombstone that was compacted.
 */
export function getCoveringDeletionIndex(tables: StateTables, name: string): number {
  const { rows } = tables.tombstones;
  let index = tables.prefixIndexes.rows.get("") ?? 0;
  for (let prefix = name; ; ) {
    index = Math.max(index, rows.get(prefix) ?? 0);
    // Every shorter prefix that has a tombstone is also a prefix of the preceding tombstone.
    const preceding = rows.below(prefix);
    if (preceding === undefined) return index;
    prefix = prefix.slice(0, getCommonPrefixLength(prefix, preceding));
  }
}

function* reapTombstones({ tombstones }: StateTables, upTo: number): Steps {
  while (!tombstones.rows.deleteUpToWeight(upTo, TOMBSTONES_PER_REAP_STEP))
    yield TOMBSTONES_PER_REAP_STEP;
}

function compactTombstones(
  tables: StateTables,
  { upTo, from }: CompactCommand,
): string | undefined {
  const { rows } = tables.tombstones;
  let next: string | undefined = from;
  let visited = 0;
  for (let step = 0; step < MAX_COMPACTION_STEPS && next !== undefined; step++) {
    let found: string | undefined;
    rows.scan(next, (key, index) => {
      if (++visited >= MAX_VISITED_TOMBSTONES || index <= upTo) found = key;
      return found === undefined;
    });
    if (found === undefined || visited >= MAX_VISITED_TOMBSTONES) return found;
    next = compactTombstone(tables, found, upTo);
  }
  return next;
}

/**
 * Frees a tombstone, with its neighbors if their whole subtree is deleted and due. Returns the key
 * at which to continue.
 */
function compactTombstone(tables: StateTables, key: string, upTo: number): string | undefined {
  const tombstones = tables.tombstones.rows;
  const prefixIndexes = tables.prefixIndexes.rows;
  const livePrefix = key.slice(0, getLivePrefixLength(tables, key));
  let index = tombstones.delete(key) ?? 0;
  let next: string | undefined = key;
  if (livePrefix !== key) {
    const emptyPrefix = key.slice(0, livePrefix.length + 1);
    index = Math.max(index, deleteSubtree(prefixIndexes, emptyPrefix));
    if (tombstones.maxUnder(emptyPrefix) <= upTo) {
      index = Math.max(index, deleteSubtree(tombstones, emptyPrefix));
      next = getPrefixRangeEnd(emptyPrefix);
    }
  }
  if (index > getPrefixIndex(tables, livePrefix)) prefixIndexes.set(livePrefix, index);
  if (index > (prefixIndexes.get("") ?? 0)) prefixIndexes.set("", index);
  return next;
}

/** Deletes the entries under a prefix, and returns their highest index or 0. */
function deleteSubtree(indexes: CowTree<number>, prefix: string): number {
  const highest = indexes.maxUnder(prefix);
  if (highest > 0) indexes.deletePrefix(prefix);
  return highest;
}

/** Returns the length of the longest prefix of `name` that has keys. */
function getLivePrefixLength({ kv }: StateTables, name: string): number {
  return Math.max(
    getCommonPrefixLength(name, kv.rows.below(name) ?? ""),
    getCommonPrefixLength(name, kv.rows.ceiling(name) ?? ""),
  );
}

function getCommonPrefixLength(a: string, b: string): number {
  let length = 0;
  while (length < a.length && length < b.length && a.charCodeAt(length) === b.charCodeAt(length))
    length += 1;
  return length;
}
