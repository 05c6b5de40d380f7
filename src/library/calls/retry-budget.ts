import type { MonotonicClock } from "../../api/client/index.ts";

const RETRIES_PER_CALL = 0.2;
/** Lets a caller with little traffic retry every call. */
const RESERVE_RETRIES = 100;
/** The time constant of the exponential decay with which calls and retries are forgotten. */
const DECAY_MS = 10_000;

/** Limits retries to a share of the recent calls, so that they do not multiply an overload. */
export class RetryBudget {
  readonly #clock: MonotonicClock;
  #balance = 0;
  #updatedAt = 0;

  constructor(clock: MonotonicClock) {
    this.#clock = clock;
  }

  recordCall(): void {
    this.#decay();
    this.#balance += RETRIES_PER_CALL;
  }

  /** Pays for one retry. Returns false if the budget is exhausted. */
  withdraw(): boolean {
    this.#decay();
    if (this.#balance + RESERVE_RETRIES < 1) return false;
    this.#balance--;
    return true;
  }

  #decay(): void {
    const now = this.#clock.now();
    this.#balance *= Math.exp((this.#updatedAt - now) / DECAY_MS);
    this.#updatedAt = now;
  }
}
