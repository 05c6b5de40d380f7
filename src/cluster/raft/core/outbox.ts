import { assert } from "../../../lib/util/assert.ts";
import { asLogIndex, type LogIndex, type NodeId } from "../../../lib/util/ids.ts";
import type { RaftEffect } from "./effects.ts";
import type { RaftMessage } from "./messages.ts";
import type { HardState, RaftLogEntry } from "./types.ts";

const NO_ENTRIES: readonly RaftLogEntry[] = [];

/**
 * Collects the effects of one step, merging its writes into a single `persist`, and tracks the
 * stable index.
 */
export class RaftEffectBuffer {
  #effects: RaftEffect[] = [];
  #hardState: HardState | undefined;
  #truncateFrom: number | undefined;
  #entries: readonly RaftLogEntry[] = NO_ENTRIES;
  #sequence = 0;
  /** The sequence number of the last write of the hard state, or 0 once that is on disk. */
  #hardStateSequence = 0;
  /**
   * The pending disk writes. Each records the last log index that it will persist, and that index
   * is lowered if the log is truncated.
   */
  readonly #pending: { readonly sequence: number; last: number }[] = [];
  #stable: number;

  constructor(stable: LogIndex) {
    this.#stable = stable;
  }

  /** Highest log index known to be on disk. */
  get stable(): LogIndex {
    return asLogIndex(this.#stable);
  }

  /** Whether the current term, vote and floor are on disk. */
  get isHardStateStable(): boolean {
    return this.#hardStateSequence === 0;
  }

  /** The sequence number that this step's write will have. */
  get sequence(): number {
    return this.#sequence + 1;
  }

  push(effect: RaftEffect): void {
    this.#effects.push(effect);
  }

  send(to: NodeId, message: RaftMessage): void {
    this.#effects.push({ kind: "send", to, message, when: "now" });
  }

  /** Sends a message after all earlier writes are persisted. */
  sendPersisted(to: NodeId, message: RaftMessage): void {
    this.#effects.push({ kind: "send", to, message, when: "persisted" });
  }

  writeHardState(hardState: HardState): void {
    this.#hardState = hardState;
    this.#hardStateSequence = this.sequence;
  }

  /**
   * Queues entries for writing, without copying the array. Call at most once per step, after any
   * truncation.
   */
  writeEntries(entries: readonly RaftLogEntry[]): void {
    assert(this.#entries.length === 0, "each step writes at most one batch of entries");
    this.#entries = entries;
  }

  truncateFrom(index: number): void {
    assert(this.#entries.length === 0, "truncation comes before the entries of a step");
    this.#truncateFrom = Math.min(index, this.#truncateFrom ?? index);
    this.#stable = Math.min(this.#stable, index - 1);
    for (const write of this.#pending) write.last = Math.min(write.last, index - 1);
  }

  /**
   * Marks all entries up to `index` as persisted, because a stored snapshot includes those entries.
   */
  stableAt(index: LogIndex): void {
    this.#stable = Math.max(this.#stable, index);
  }

  /** Acknowledges writes up to `sequence`. Returns true if the stable index advanced. */
  persisted(sequence: number): boolean {
    const before = this.#stable;
    if (sequence >= this.#hardStateSequence) this.#hardStateSequence = 0;
    let done = 0;
    while (done < this.#pending.length && (this.#pending[done]?.sequence ?? 0) <= sequence) {
      this.#stable = Math.max(this.#stable, this.#pending[done]?.last ?? 0);
      done++;
    }
    this.#pending.splice(0, done);
    return this.#stable > before;
  }

  /** Returns and clears this step's effects, with the `persist` first. */
  take(lastIndex: LogIndex): readonly RaftEffect[] {
    const effects = this.#effects;
    this.#effects = [];
    if (
      this.#hardState === undefined &&
      this.#truncateFrom === undefined &&
      this.#entries.length === 0
    )
      return effects;
    this.#sequence++;
    this.#pending.push({ sequence: this.#sequence, last: lastIndex });
    effects.unshift({
      kind: "persist",
      sequence: this.#sequence,
      hardState: this.#hardState,
      truncateFrom: this.#truncateFrom === undefined ? undefined : asLogIndex(this.#truncateFrom),
      entries: this.#entries,
    });
    this.#hardState = undefined;
    this.#truncateFrom = undefined;
    this.#entries = NO_ENTRIES;
    return effects;
  }
}
