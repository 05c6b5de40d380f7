import type { Clock, MonotonicMs, UnixMs } from "../../src/lib/platform/index.ts";

interface Timer {
  readonly at: number;
  readonly run: () => void;
}

/**
 * A clock that the test advances manually. Timers with the same deadline run in the order in which
 * they were set.
 */
export class ManualClock implements Clock {
  /** Total number of timers created. */
  timers = 0;
  /** The error of the wall clock. */
  wallOffsetMs = 0;
  readonly #timers = new Set<Timer>();
  #now = 0;

  now(): MonotonicMs {
    return this.#now as MonotonicMs;
  }
  wall(): UnixMs {
    return (this.#now + this.wallOffsetMs) as UnixMs;
  }
  soon(run: () => void): void {
    run();
  }
  after(ms: number, run: () => void): Disposable {
    this.timers++;
    const timer = { at: this.#now + ms, run };
    this.#timers.add(timer);
    return { [Symbol.dispose]: () => void this.#timers.delete(timer) };
  }
  advanceTo(to: number): void {
    for (let next = this.#next(to); next !== undefined; next = this.#next(to)) {
      this.#timers.delete(next);
      this.#now = Math.max(this.#now, next.at);
      next.run();
    }
    this.#now = to;
  }

  #next(to: number): Timer | undefined {
    return [...this.#timers].filter(({ at }) => at <= to).sort((a, b) => a.at - b.at)[0];
  }
}
