import type { Clock } from "../../../lib/platform/index.ts";
import { FIRST_RUN_BATCH_INTERVAL_MS, FIRST_RUN_BATCH_SIZE } from "../limits.ts";

/** Schedules the first runs of checks in batches, so that thousands do not start together. */
export class FirstRunPacer {
  readonly #clock: Pick<Clock, "now">;
  #batchAt = Number.NEGATIVE_INFINITY;
  #batchSize = 0;

  constructor(clock: Pick<Clock, "now">) {
    this.#clock = clock;
  }

  /**
   * Reserves a place in the earliest batch, and returns the milliseconds until it starts. Returns
   * `undefined` if all batches within `maxDelayMs` are full.
   */
  reserve(maxDelayMs: number): number | undefined {
    const now = this.#clock.now();
    const nextBatchAt = this.#batchAt + FIRST_RUN_BATCH_INTERVAL_MS;
    if (now >= nextBatchAt || this.#batchSize === FIRST_RUN_BATCH_SIZE) {
      this.#batchAt = Math.max(now, nextBatchAt);
      this.#batchSize = 0;
    }
    const delayMs = Math.max(0, this.#batchAt - now);
    if (delayMs >= maxDelayMs) return undefined;
    this.#batchSize++;
    return delayMs;
  }
}
