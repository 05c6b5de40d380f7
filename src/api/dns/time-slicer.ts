import type { Clock, MonotonicMs } from "../../lib/platform/index.ts";
import { TIME_SLICE_MS } from "./limits.ts";

/**
 * Limits the time that all connections together may use per event-loop tick, so that busy
 * connections cannot starve other work. Deferred connections resume in the next tick in FIFO order.
 */
export class DnsTimeSlicer {
  readonly #clock: Clock;
  #startedAt: MonotonicMs | undefined;
  #waiting: (() => void)[] = [];

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Returns whether the current time slice has time left. */
  hasTime(): boolean {
    const now = this.#clock.now();
    if (this.#startedAt === undefined) {
      this.#startedAt = now;
      this.#clock.soon(() => this.#next());
    }
    return now - this.#startedAt < TIME_SLICE_MS;
  }

  /** Runs the callback in the next event-loop tick. The callback must check `hasTime` again. */
  defer(run: () => void): void {
    this.hasTime(); // ensures that the next tick is scheduled
    this.#waiting.push(run);
  }

  #next(): void {
    this.#startedAt = undefined;
    const waiting = this.#waiting;
    this.#waiting = [];
    for (const run of waiting) run();
  }
}
