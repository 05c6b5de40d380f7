import { assert } from "../../lib/util/assert.ts";
import type { ByteString } from "../../lib/util/byte-string.ts";
import type { FrozenTree } from "../../lib/util/collections/cow-tree.ts";
import { Listeners } from "../../lib/util/listeners.ts";
import type {
  InstanceWithChecks,
  KeySelection,
  KvEntry,
  ServiceInstance,
} from "../../model/index.ts";
import { selectsKey } from "../../model/index.ts";
import { MAX_CHANGE_LOG_BYTES, MAX_CHANGE_LOG_LENGTH } from "./limits.ts";
import type { WriteStamp } from "./write-stamp.ts";

export interface KeyChange {
  readonly kind: "key";
  readonly key: ByteString;
  readonly before: KvEntry | undefined;
  readonly after: KvEntry | undefined;
  /** Set if the store made the change by itself. */
  readonly cause?: "expiry" | "session" | undefined;
}

/** The deletion of a prefix. `before` holds only the deleted entries. */
export interface TreeChange {
  readonly kind: "tree";
  readonly prefix: ByteString;
  readonly before: FrozenTree<KvEntry>;
}

/** A change to an instance, its node or its checks. Without `after`, it has left the service. */
interface InstanceChange {
  readonly kind: "instance";
  /** A version of the instance from during the command. Only its names are meaningful. */
  readonly instance: ServiceInstance;
  readonly after: InstanceWithChecks | undefined;
}

/** A purge, or the remainder of a key's change that a later purge has erased. */
interface PurgeChange extends KeySelection {
  readonly kind: "purge" | "erased";
}

export type Change = KeyChange | TreeChange | InstanceChange | PurgeChange;

interface CommittedCommand {
  readonly index: number;
  readonly changes: readonly Change[];
  readonly stamp: WriteStamp;
}

/** How often `progressIndex` advances while the log's contents are replaced once. */
const PROGRESS_STEPS = 4;

/**
 * The recent changes to keys and service instances, in order. Each server records them as it applies
 * commands. Each change has a position, which stays valid until `start` passes it.
 *
 * The log shares its rows with the tables. It counts the bytes that commands write, and not the rows
 * that they remove, so it adds at most its limit to the memory that the store had at `floor`.
 */
export class ChangeLog {
  /** Whether clients may ask for earlier values of keys (`journal.keep_values`). */
  showsOldValues = true;
  // One ring per field, so that a plain write leaves no new object for the garbage collector.
  readonly #indexes: number[] = [];
  readonly #stamps: WriteStamp[] = [];
  readonly #writerNames: (string | undefined)[] = [];
  readonly #offsets: number[] = [];
  readonly #before: (KvEntry | undefined)[] = [];
  readonly #after: (KvEntry | undefined)[] = [];
  /** The changes that two entries do not describe. */
  readonly #others: (Change | undefined)[] = [];
  readonly #listeners = new Listeners<number>();
  #start = 0;
  #end = 0;
  #floor = 0;
  #floorTimeMs = 0;
  #writtenBytes = 0;
  #progress = { step: 0, index: 0 };

  /** Every change with a higher index is in the log. */
  get floor(): number {
    return this.#floor;
  }

  /** A Unix time at which the store had reached `floor`, or 0 if none is known. */
  get floorTimeMs(): number {
    return this.#floorTimeMs;
  }

  /** The position of the oldest change. */
  get start(): number {
    return this.#start;
  }

  /** The position that the next change will have. */
  get end(): number {
    return this.#end;
  }

  /** A reader below this index should advance, because the floor is approaching it. */
  get progressIndex(): number {
    return this.#progress.index;
  }

  /** Calls `listener` after each command, with the position of its first change. */
  onAppend(listener: (position: number) => void): Disposable {
    return this.#listeners.add(listener);
  }

  /** Records the changes of a command whose log entry has `bytes`. */
  append({ index, changes, stamp }: CommittedCommand, bytes: number, writerName?: string): void {
    const first = this.#end;
    const skipped = Math.max(0, changes.length - MAX_CHANGE_LOG_LENGTH);
    for (let at = skipped; at < changes.length; at++) {
      if (this.#end - this.#start === MAX_CHANGE_LOG_LENGTH) this.#dropOldest();
      const change = changes[at] as Change;
      if (change.kind === "purge") this.#erase(change);
      const isPlain = change.kind === "key" && change.cause === undefined;
      const slot = this.#end++ % MAX_CHANGE_LOG_LENGTH;
      this.#indexes[slot] = index;
      this.#stamps[slot] = stamp;
      this.#writerNames[slot] = writerName;
      this.#offsets[slot] = this.#writtenBytes;
      this.#before[slot] = isPlain ? change.before : undefined;
      this.#after[slot] = isPlain ? change.after : undefined;
      this.#others[slot] = isPlain ? undefined : change;
    }
    if (skipped > 0) this.#floor = index;
    // A replayed change is older than the loading of the snapshot that it follows.
    if (skipped > 0 || (first === this.#start && stamp.timeMs < this.#floorTimeMs))
      this.#floorTimeMs = stamp.timeMs;
    this.charge(bytes);
    const turns = this.#end / MAX_CHANGE_LOG_LENGTH + this.#writtenBytes / MAX_CHANGE_LOG_BYTES;
    const step = Math.floor(turns * PROGRESS_STEPS);
    if (step !== this.#progress.step) this.#progress = { step, index };
    this.#listeners.emit(Math.max(first, this.#start));
  }

  /** Counts newly written bytes, and drops the changes that they displace. */
  charge(bytes: number): void {
    this.#writtenBytes += bytes;
    const minOffset = this.#writtenBytes - MAX_CHANGE_LOG_BYTES;
    while (this.#start < this.#end && this.#read(this.#offsets, this.#start) < minOffset)
      this.#dropOldest();
  }

  /** Drops all changes, and continues after `index`. */
  restartAt(index: number, timeMs = 0): void {
    while (this.#start < this.#end) this.#dropOldest();
    this.#floor = index;
    this.#floorTimeMs = timeMs;
  }

  /** Returns the position of the first change with a higher index, or `end`. */
  findAfter(index: number): number {
    let low = this.#start;
    let high = this.#end;
    while (low < high) {
      const middle = Math.floor((low + high) / 2);
      if (this.getIndex(middle) <= index) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  getIndex(position: number): number {
    return this.#read(this.#indexes, position);
  }

  getStamp(position: number): WriteStamp {
    return this.#read(this.#stamps, position);
  }

  /** Returns the name that the writer's token had at the time of a change. */
  getWriterName(position: number): string | undefined {
    return this.#read(this.#writerNames, position);
  }

  get(position: number): Change {
    const other = this.#read(this.#others, position);
    if (other !== undefined) return other;
    const before = this.#read(this.#before, position);
    const after = this.#read(this.#after, position);
    return { kind: "key", key: ((after ?? before) as KvEntry).key, before, after };
  }

  /** Erases the changes of purged keys. Deleted trees stay whole, so history must filter them. */
  #erase(purged: KeySelection): void {
    for (let position = this.#start; position < this.#end; position++) {
      const change = this.get(position);
      if (change.kind !== "key" || !selectsKey(purged, change.key)) continue;
      this.#replace(position, { kind: "erased", key: change.key, recurse: false });
    }
  }

  #read<T>(ring: readonly T[], position: number): T {
    assert(position >= this.#start && position < this.#end, "the position is in the change log");
    return ring[position % MAX_CHANGE_LOG_LENGTH] as T;
  }

  #dropOldest(): void {
    this.#floor = this.getIndex(this.#start);
    this.#floorTimeMs = this.getStamp(this.#start).timeMs;
    this.#replace(this.#start++, undefined);
  }

  #replace(position: number, change: Change | undefined): void {
    const slot = position % MAX_CHANGE_LOG_LENGTH;
    this.#before[slot] = undefined;
    this.#after[slot] = undefined;
    this.#others[slot] = change;
  }
}
