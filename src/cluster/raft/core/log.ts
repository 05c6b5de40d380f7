import { assert } from "../../../lib/util/assert.ts";
import { asLogIndex, asTerm, type LogIndex, type Term } from "../../../lib/util/ids.ts";
import { ENTRY_OVERHEAD_BYTES } from "./limits.ts";
import type { RaftLogEntry } from "./types.ts";

/** Returns an entry's size for the purpose of byte limits. */
export function getEntrySizeBytes(entry: RaftLogEntry): number {
  return entry.kind === "command" ? ENTRY_OVERHEAD_BYTES + entry.data.length : ENTRY_OVERHEAD_BYTES;
}

/** The in-memory log since the last compaction. Indexes are contiguous and terms never decrease. */
export class InMemoryRaftLog {
  #entries: RaftLogEntry[];
  /**
   * Index of the entry just before the first retained entry. The term at this index is unknown if
   * the server restarted with a log that begins before the snapshot.
   */
  #baseIndex: number;
  #baseTerm: Term | undefined;
  #bytes = 0;
  #appendedBytes = 0;

  constructor(
    entries: readonly RaftLogEntry[],
    base: { readonly index: LogIndex; readonly term: Term } | undefined,
  ) {
    this.#entries = [...entries];
    const first = this.#entries[0];
    this.#baseIndex = first === undefined ? (base?.index ?? 0) : first.index - 1;
    this.#baseTerm =
      this.#baseIndex === 0 ? asTerm(0) : this.#baseIndex === base?.index ? base.term : undefined;
    for (const entry of this.#entries) this.#bytes += getEntrySizeBytes(entry);
  }

  /** Index of the first entry, or `lastIndex + 1` if the log is empty. */
  get firstIndex(): LogIndex {
    return asLogIndex(this.#baseIndex + 1);
  }

  get lastIndex(): LogIndex {
    return asLogIndex(this.#baseIndex + this.#entries.length);
  }

  get lastTerm(): Term {
    const term = this.termAt(this.lastIndex);
    assert(term !== undefined, "the term of the last entry is known");
    return term;
  }

  /** Approximate size of the entries in memory and on disk. */
  get bytes(): number {
    return this.#bytes;
  }

  /** Bytes of all entries appended since the log was loaded. */
  get appendedBytes(): number {
    return this.#appendedBytes;
  }

  /** Returns the term at `index`, or `undefined` if it is compacted or beyond the log. */
  termAt(index: number): Term | undefined {
    return index === this.#baseIndex
      ? this.#baseTerm
      : this.#entries[index - this.#baseIndex - 1]?.term;
  }

  entryAt(index: number): RaftLogEntry | undefined {
    return this.#entries[index - this.#baseIndex - 1];
  }

  /**
   * Returns whether a log with this last index and term is at least as up-to-date as this one (Raft
   * paper §5.4.1).
   */
  isUpToDate(lastIndex: LogIndex, lastTerm: Term): boolean {
    return lastTerm > this.lastTerm || (lastTerm === this.lastTerm && lastIndex >= this.lastIndex);
  }

  /** Returns entries starting at `from` within the limits, but at least one if any exists. */
  slice(from: number, maxEntries: number, maxBytes: number): readonly RaftLogEntry[] {
    const start = from - this.#baseIndex - 1;
    const limit = Math.min(this.#entries.length, start + maxEntries);
    let end = start;
    for (let bytes = 0; end < limit; end++) {
      bytes += getEntrySizeBytes(this.#entries[end] as RaftLogEntry);
      if (bytes > maxBytes && end > start) break;
    }
    return this.#entries.slice(start, end);
  }

  append(entries: readonly RaftLogEntry[]): void {
    const expected = this.#baseIndex + this.#entries.length + 1;
    assert(
      entries.length === 0 || entries[0]?.index === expected,
      "entries follow the log without a gap",
    );
    for (let at = 0; at < entries.length; at++) {
      const entry = entries[at] as RaftLogEntry;
      const sizeBytes = getEntrySizeBytes(entry);
      this.#entries.push(entry);
      this.#bytes += sizeBytes;
      this.#appendedBytes += sizeBytes;
    }
  }

  /** Removes the entry at `index` and all later ones. */
  truncateFrom(index: number): void {
    assert(index > this.#baseIndex, "compacted entries are never truncated");
    for (const entry of this.#entries.splice(index - this.#baseIndex - 1))
      this.#bytes -= getEntrySizeBytes(entry);
  }

  /** Discards entries up to and including `upTo`, but remembers the term of the entry at `upTo`. */
  compact(upTo: LogIndex): void {
    const term = this.termAt(upTo);
    assert(term !== undefined && upTo <= this.lastIndex, "the compaction index is within the log");
    for (const entry of this.#entries.splice(0, upTo - this.#baseIndex))
      this.#bytes -= getEntrySizeBytes(entry);
    this.#baseIndex = upTo;
    this.#baseTerm = term;
  }

  /** Clears the log and restarts it after a snapshot. */
  reset(index: LogIndex, term: Term): void {
    this.#entries = [];
    this.#bytes = 0;
    this.#baseIndex = index;
    this.#baseTerm = term;
  }

  /** Returns the first index with the same term as the entry at `index`. */
  firstOfTermAt(index: number): LogIndex {
    const term = this.termAt(index);
    let at = index;
    while (at > this.#baseIndex + 1 && this.termAt(at - 1) === term) at--;
    return asLogIndex(at);
  }

  /**
   * Returns the last index at or before `index` whose term is at most `term`, or the base index if
   * there is none.
   */
  lastWithTermAtMost(term: Term, index: number): LogIndex {
    let at = Math.min(index, this.lastIndex);
    for (; at > this.#baseIndex; at--) if ((this.termAt(at) ?? 0) <= term) break;
    return asLogIndex(at);
  }

  /**
   * Returns the index up to which the log can be compacted, which is at most `limit`. The newest
   * entries are retained, up to a count of `tail.entries` and a total size of `tail.bytes`.
   */
  getCompactionIndex(
    tail: { readonly entries: number; readonly bytes: number },
    limit: LogIndex,
  ): LogIndex {
    let at = this.lastIndex as number;
    let bytes = 0;
    for (let retained = 0; at > this.#baseIndex && retained < tail.entries; at--, retained++) {
      bytes += getEntrySizeBytes(this.#entries[at - this.#baseIndex - 1] as RaftLogEntry);
      if (bytes > tail.bytes) break;
    }
    return asLogIndex(Math.min(at, limit));
  }
}
