import type { Clock } from "../../lib/platform/index.ts";
import type { MaybeAsync } from "../../lib/util/async/maybe-async.ts";

/** A write's duration with a fast disk and link, for which the queues' capacities are chosen. */
const QUICK_WRITE_MS = 3;
/** How long the estimate lasts without a write that runs alone. */
const ESTIMATE_LIFETIME_MS = 10_000;
/** The first of these writes waits for the backlog to end, so that the second runs alone. */
const WRITES_PER_RENEWAL = 2;

/** Returns the log index that a response reports, or else whether its write was committed. */
export type CommitReader<T> = (response: T) => number | boolean;

/** Estimates how long a commit takes when it waits behind no other. */
export class CommitTimer {
  readonly #clock: Pick<Clock, "now">;
  #quickestMs: number | undefined;
  #expiresAt: number;
  #renewalWrites = 0;
  #highestIndex = 0;
  #running = 0;
  #started = 0;

  constructor(clock: Pick<Clock, "now">) {
    this.#clock = clock;
    this.#expiresAt = clock.now() + ESTIMATE_LIFETIME_MS;
  }

  /** The ratio of the estimate to the duration of a quick write. It is at least 1. */
  get scale(): number {
    return Math.max(1, Math.floor((this.#quickestMs ?? 0) / QUICK_WRITE_MS));
  }

  /** Returns whether the next write should hold back those behind it, to renew the estimate. */
  claimRenewal(): boolean {
    const now = this.#clock.now();
    if (now >= this.#expiresAt) {
      this.#expiresAt = now + ESTIMATE_LIFETIME_MS;
      this.#renewalWrites = WRITES_PER_RENEWAL;
    }
    if (this.#renewalWrites === 0) return false;
    this.#renewalWrites -= 1;
    return true;
  }

  /**
   * Runs a write, and samples it if this attempt has committed it. Only a write that runs alone can
   * raise the estimate, because a backlog would otherwise raise its own limit.
   */
  async time<T>(send: () => MaybeAsync<T>, readCommit: CommitReader<T>): Promise<T> {
    const startedAt = this.#clock.now();
    const hasStartedAlone = this.#running++ === 0;
    const number = ++this.#started;
    const knownIndex = this.#highestIndex;
    try {
      const response = await send();
      const commit = readCommit(response);
      if (typeof commit === "number") this.#highestIndex = Math.max(this.#highestIndex, commit);
      // The replay of an idempotency key reports the index of its first attempt.
      const isCommitted = typeof commit === "number" ? commit > knownIndex : commit;
      if (isCommitted) this.#sample(startedAt, hasStartedAlone && number === this.#started);
      return response;
    } finally {
      this.#running--;
    }
  }

  #sample(startedAt: number, hasRunAlone: boolean): void {
    const now = this.#clock.now();
    const ms = now - startedAt;
    this.#quickestMs = hasRunAlone ? ms : Math.min(ms, this.#quickestMs ?? ms);
    if (hasRunAlone) this.#expiresAt = now + ESTIMATE_LIFETIME_MS;
  }
}
