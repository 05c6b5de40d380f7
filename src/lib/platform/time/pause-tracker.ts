import type { Clock } from "../interfaces.ts";
import { getDelayUntilNextPeriodMs } from "./recurring.ts";

/**
 * Interval at which this process checks whether it was paused, so that failure detectors do not
 * blame peers for a local stall.
 */
const PROCESS_PAUSE_PROBE_INTERVAL_MS = 500;

/**
 * Tracks how long this process was suspended or starved of CPU. It could not receive messages
 * during that time, so callers extend their peers' deadlines by the same amount.
 */
export class ProcessPauseTracker implements Disposable {
  readonly #clock: Clock;
  #lostMs = 0;
  #dueAt = 0;
  #timer: Disposable | undefined;
  #isDisposed = false;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /**
   * Total stall time in milliseconds, accurate to about 500 ms. Subtract an earlier reading to
   * measure an interval. Tracking starts at the first reading, so an unused tracker has no timer.
   */
  get totalMs(): number {
    if (this.#timer === undefined && !this.#isDisposed) this.#wait();
    this.#probe();
    return this.#lostMs;
  }

  [Symbol.dispose](): void {
    this.#isDisposed = true;
    this.#timer?.[Symbol.dispose]();
  }

  #wait(): void {
    const waitMs = getDelayUntilNextPeriodMs(this.#clock.now(), PROCESS_PAUSE_PROBE_INTERVAL_MS);
    this.#dueAt = this.#clock.now() + waitMs;
    this.#timer = this.#clock.after(waitMs, () => {
      this.#probe();
      this.#wait();
    });
  }

  /**
   * Detects and records a stall. This runs on a timer and also whenever the total stall time is
   * read, so that the total includes a stall that has only just ended.
   */
  #probe(): void {
    const lateMs = this.#clock.now() - this.#dueAt;
    if (lateMs < PROCESS_PAUSE_PROBE_INTERVAL_MS / 2) return;
    // Add a full probe interval, because the stall may have begun right after the previous probe.
    this.#lostMs += lateMs + PROCESS_PAUSE_PROBE_INTERVAL_MS;
    this.#dueAt = this.#clock.now() + PROCESS_PAUSE_PROBE_INTERVAL_MS;
  }
}
