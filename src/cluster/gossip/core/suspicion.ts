import {
  computeExpectedConfirmations,
  computeMaxSuspicionTimeoutMs,
  computeMinSuspicionTimeoutMs,
  computeSuspicionTimeoutMs,
  type GossipTiming,
} from "./timing.ts";

/** A suspicion timer and the members that confirmed it (SWIM §4.2, Lifeguard §IV-B). */
export class SuspicionTimer {
  readonly #k: number;
  readonly #minMs: number;
  readonly #maxMs: number;
  #startedMs: number;
  readonly #accusers: Set<string>;
  #deadlineMs: number;
  /** Whether another member has declared the suspect dead. */
  isReportedDead = false;

  /**
   * Starts a suspicion timer. `n` is the number of known members, including dead and departed ones.
   * The member that first reported the suspicion does not count as a confirmation.
   */
  constructor(
    timing: GossipTiming,
    options: { readonly n: number; readonly from: string; readonly nowMs: number },
  ) {
    this.#k = computeExpectedConfirmations(timing, options.n);
    this.#minMs = computeMinSuspicionTimeoutMs(timing, options.n);
    this.#maxMs = computeMaxSuspicionTimeoutMs(timing, options.n);
    this.#startedMs = options.nowMs;
    this.#accusers = new Set([options.from]);
    this.#deadlineMs = options.nowMs + (this.#k < 1 ? this.#minMs : this.#maxMs);
  }

  get deadlineMs(): number {
    return this.#deadlineMs;
  }

  /** The members that reported the suspicion, in order. */
  get accusers(): readonly string[] {
    return [...this.#accusers];
  }

  /** Extends the deadline, e.g. to compensate for a local stall. */
  postpone(ms: number): void {
    this.#startedMs += ms;
    this.#deadlineMs += ms;
  }

  /**
   * Records that another member confirmed the suspicion, and shortens the timeout. Returns false if
   * that member was already counted or the suspicion has enough confirmations.
   */
  confirm(from: string): boolean {
    if (this.#accusers.size > this.#k || this.#accusers.has(from)) return false;
    this.#accusers.add(from);
    const totalMs = computeSuspicionTimeoutMs({
      confirmations: this.#accusers.size - 1,
      k: this.#k,
      minMs: this.#minMs,
      maxMs: this.#maxMs,
    });
    this.#deadlineMs = this.#startedMs + totalMs;
    return true;
  }
}
