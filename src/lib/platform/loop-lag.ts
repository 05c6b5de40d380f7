import type { EventLoopLagMonitor, Histogram } from "./interfaces.ts";
import { EVENT_LOOP_PROBE_INTERVAL_MS, EVENT_LOOP_STALL_THRESHOLD_MS } from "./limits.ts";
import { getDelayUntilNextPeriodMs } from "./period-delay.ts";

/** Measures event-loop lag once per second. */
export class EventLoopLagProbe implements EventLoopLagMonitor, Disposable {
  readonly #listeners = new Set<(lagMs: number) => void>();
  readonly #histogram: Histogram;
  #timer: NodeJS.Timeout | undefined;
  #dueAt = 0;

  constructor(histogram: Histogram) {
    this.#histogram = histogram;
    this.#wait(performance.now());
  }

  onStall(listener: (lagMs: number) => void): Disposable {
    this.#listeners.add(listener);
    return { [Symbol.dispose]: () => void this.#listeners.delete(listener) };
  }

  [Symbol.dispose](): void {
    clearTimeout(this.#timer);
    this.#listeners.clear();
  }

  #wait(now: number): void {
    const waitMs = getDelayUntilNextPeriodMs(now, EVENT_LOOP_PROBE_INTERVAL_MS);
    this.#dueAt = now + waitMs;
    this.#timer = setTimeout(() => this.#probe(), waitMs).unref();
  }

  #probe(): void {
    const now = performance.now();
    const lagMs = Math.max(0, now - this.#dueAt);
    this.#wait(now);
    this.#histogram.observe(lagMs);
    if (lagMs > EVENT_LOOP_STALL_THRESHOLD_MS)
      for (const listener of this.#listeners) listener(lagMs);
  }
}
