import { untilAligned } from "./aligned.ts";
import { LOST_TIME_PROBE_MS } from "./limits.ts";
import type { Clock } from "./ports.ts";

/**
 * Counts the time in which this process did not run: it was stopped, or starved of the processor. Nobody could be heard in that time, so a deadline
 * that somebody has to meet is put off by as much.
 */
export class LostTime implements Disposable {
  readonly #clock: Clock;
  #lostMs = 0;
  #dueAt = 0;
  #timer: Disposable | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#wait();
  }

  /** Milliseconds since the count began: compare it with an earlier one. At most half a second too long, and never too short by more. */
  get totalMs(): number {
    this.#probe();
    return this.#lostMs;
  }

  [Symbol.dispose](): void {
    this.#timer?.[Symbol.dispose]();
  }

  #wait(): void {
    const waitMs = untilAligned(this.#clock.now(), LOST_TIME_PROBE_MS);
    this.#dueAt = this.#clock.now() + waitMs;
    this.#timer = this.#clock.after(waitMs, () => {
      this.#probe();
      this.#wait();
    });
  }

  /** Also called by whoever comes before the timer after a stall. */
  #probe(): void {
    const lateMs = this.#clock.now() - this.#dueAt;
    if (lateMs < LOST_TIME_PROBE_MS / 2) return;
    this.#lostMs += lateMs + LOST_TIME_PROBE_MS; // it may have begun right after the last probe
    this.#dueAt = this.#clock.now() + LOST_TIME_PROBE_MS;
  }
}
