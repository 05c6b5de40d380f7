import { formatGoJsonTime } from "../../lib/platform/index.ts";
import { BugError } from "../../lib/util/assert.ts";
import { CowTree } from "../../lib/util/collections/cow-tree.ts";
import { quoteGoBytes } from "../../lib/util/encoding/go-quote.ts";
import { KvorumError } from "../../lib/util/errors.ts";
import type { KeyEvent, KeySelection, KeyVersion, KvEntry } from "../../model/index.ts";
import { selectsKey } from "../../model/index.ts";
import { openUndoLog, type StateStore, type UndoRecord } from "../state/index.ts";

export interface PastKeysOptions extends KeySelection {
  readonly isVisible: (key: string) => boolean;
  /** Whether values from the change log may be shown. */
  readonly showsRecentValues: boolean;
}

export type AbsolutePoint = { readonly index: number } | { readonly timeMs: number };

/** Answers one question about the past, by undoing changes on a private copy of the key table. */
export class PastKeys {
  readonly #options: PastKeysOptions;
  readonly #keys: CowTree<KvEntry>;
  readonly #records: Iterable<UndoRecord>;
  readonly #showsValues: boolean;
  /** The purges that the read has passed. Its result omits their keys. */
  readonly purged: KeySelection[] = [];

  constructor(state: StateStore, options: PastKeysOptions) {
    const { records, isDurable } = openUndoLog(state, options, !options.showsRecentValues);
    this.#options = options;
    this.#keys = CowTree.from(state.tables.kv.rows.freeze());
    this.#records = records;
    this.#showsValues = isDurable || options.showsRecentValues;
  }

  /** Lists up to `limit` versions, newest first. A complete list ends with the history's start. */
  *listVersions(limit: number): Generator<void, readonly KeyVersion[]> {
    const versions: KeyVersion[] = [];
    for (const record of this.#records) {
      const { index, timeMs, writer, action, key } = record;
      const event = { index, timeMs, writer, action, key };
      const isStart = this.#isStart(record);
      const shownKey = isStart ? this.#options.key : key;
      const isSelected = this.#isSelected(shownKey, action === "purge-tree" && !isStart);
      const entry = isSelected && this.#showsValues ? this.#keys.get(shownKey) : undefined;
      const count = isStart ? 0 : yield* this.#undo(record);
      if (action === "delete-tree") addTreeDeletion(versions, event, count);
      else if (isSelected || isStart) versions.push({ ...event, entry });
      if (isStart || versions.length > limit) break;
    }
    return versions.slice(0, limit);
  }

  /** Returns the entries as of a point, except purged ones. Throws `conflict` if it is too old. */
  *listEntries(point: AbsolutePoint | undefined): Generator<void, readonly KvEntry[]> {
    if (point !== undefined) yield* this.#rewind(point);
    const entries: KvEntry[] = [];
    for (const [key, entry] of this.#keys.entries(this.#options.key)) {
      if (!selectsKey(this.#options, key)) break;
      if (this.#isSelected(key)) entries.push(entry);
      yield;
    }
    return entries;
  }

  *#rewind(point: AbsolutePoint): Generator<void, void> {
    if (!this.#showsValues)
      throw new KvorumError(
        "conflict",
        "These keys have no durable history, and journal.keep_values is off on the leader",
      );
    for (const record of this.#records) {
      // Index 0 is the empty store, which precedes every time.
      const hasTime = record.timeMs > 0 || record.index === 0;
      const isReached =
        "index" in point ? record.index <= point.index : hasTime && record.timeMs <= point.timeMs;
      if (isReached) return;
      if (this.#isStart(record)) throw createTooOldError(record);
      if ("timeMs" in point && !hasTime)
        throw new KvorumError(
          "conflict",
          `Changes up to index ${record.index} have no time, because a server was not upgraded yet. Use an index`,
        );
      yield* this.#undo(record);
    }
    throw new BugError("an undo log ends with its start");
  }

  /** Undoes a change of the selected keys, and returns the number of entries that it put back. */
  *#undo({ action, key, before }: UndoRecord): Generator<void, number> {
    if (action === "purge" && this.#isSelected(key)) this.purged.push({ key, recurse: false });
    if (action === "purge-tree" && this.#isKnown(key, true))
      this.purged.push({ key, recurse: true });
    if (action !== "delete-tree" && this.#isKnown(key)) this.#keys.delete(key);
    let count = 0;
    for (const entry of before) {
      yield;
      if (!this.#isSelected(entry.key)) continue;
      this.#keys.set(entry.key, entry);
      count += 1;
    }
    if (count === 0) yield;
    return count;
  }

  #isKnown(key: string, isPrefix = false): boolean {
    if (!selectsKey(this.#options, key)) return false;
    return !this.purged.some((purge) => selectsKey(purge, key, isPrefix));
  }

  #isSelected(key: string, isPrefix = false): boolean {
    return this.#isKnown(key, isPrefix) && this.#options.isVisible(key);
  }

  /** Returns whether all selected keys are unknown before an event. */
  #isStart({ action, key }: KeyEvent): boolean {
    if (action === "purge") return !this.#options.recurse && key === this.#options.key;
    return action === "start" || (action === "purge-tree" && this.#options.key.startsWith(key));
  }
}

/** Adds a deletion of `count` keys, or extends the last version if that is the same deletion. */
function addTreeDeletion(versions: KeyVersion[], event: KeyEvent, count: number): void {
  if (count === 0) return;
  const last = versions.at(-1);
  const isSame =
    last?.action === event.action && last.index === event.index && last.key === event.key;
  const earlierCount = isSame ? (versions.pop()?.count ?? 0) : 0;
  versions.push({ ...event, count: earlierCount + count });
}

function createTooOldError({ action, key, index, timeMs }: KeyEvent): KvorumError {
  const time = timeMs === 0 ? "" : ` (${formatGoJsonTime(timeMs)})`;
  const reason = action === "start" ? "" : ", because of a purge";
  return new KvorumError(
    "conflict",
    `The history of ${quoteGoBytes(key)} reaches back only to index ${index}${time}${reason}`,
  );
}
