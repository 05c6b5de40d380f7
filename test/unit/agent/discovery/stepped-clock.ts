import { setImmediate } from "node:timers/promises";
import type { Clock, MonotonicMs, UnixMs } from "../../../../src/lib/platform/index.ts";

/**
 * A manually advanced clock. After each timer fires, pending async work settles before time moves
 * on.
 */
export class SteppedClock implements Clock {
  /** Offset applied to the wall clock, to simulate a clock change. */
  wallShiftMs = 0;
  #now = 0;
  #nextSequence = 0;
  readonly #timers = new Set<{
    readonly at: number;
    readonly made: number;
    readonly run: () => void;
  }>();

  now(): MonotonicMs {
    return this.#now as MonotonicMs;
  }
  wall(): UnixMs {
    return (1_000_000_000 + this.#now + this.wallShiftMs) as UnixMs;
  }
  soon(run: () => void): void {
    this.after(0, run);
  }
  after(ms: number, run: () => void): Disposable {
    const timer = { at: this.#now + ms, made: this.#nextSequence++, run };
    this.#timers.add(timer);
    return { [Symbol.dispose]: () => void this.#timers.delete(timer) };
  }

  get pending(): number {
    return this.#timers.size;
  }

  /** Simulates a process stall: advances time without firing timers, so they fire late. */
  stall(ms: number): void {
    this.#now += ms;
  }

  async pass(ms: number): Promise<void> {
    const until = this.#now + ms;
    await settled();
    for (let next = this.#first(until); next !== undefined; next = this.#first(until)) {
      this.#timers.delete(next);
      this.#now = Math.max(this.#now, next.at);
      next.run();
      await settled();
    }
    this.#now = until;
  }

  #first(
    until: number,
  ): { readonly at: number; readonly made: number; readonly run: () => void } | undefined {
    const due = [...this.#timers].filter(({ at }) => at <= until);
    return due.sort((a, b) => a.at - b.at || a.made - b.made)[0];
  }
}

/** Lets pending promises and file operations make progress. */
async function settled(): Promise<void> {
  for (let turns = 0; turns < 3; turns++) await setImmediate();
}
