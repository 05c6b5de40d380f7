import { isInFuture, MAX_CLOCK_SKEW_MS } from "../../util/wall-time.ts";
import type { Clock } from "../interfaces.ts";

/**
 * A change of the wall clock against the monotonic clock counts as a jump if it exceeds this size
 * plus this fraction of the time since the last comparison.
 */
const MIN_CLOCK_JUMP_MS = 5_000;
const MAX_CLOCK_SLEW_RATIO = 0.1;
/** Interval at which `onClockJump` compares the two clocks. */
const CLOCK_JUMP_CHECK_INTERVAL_MS = 5_000;

/** Notices jumps of the wall clock by comparing it with the monotonic clock on each call. */
export class WallClockMonitor {
  readonly #clock: Pick<Clock, "now" | "wall">;
  #checkedAt: number;
  #offsetMs: number;
  #steadySince: number;
  /** The monotonic time of the last jump that exceeded the tolerated skew. */
  #largeJumpAt: number | undefined;

  constructor(clock: Pick<Clock, "now" | "wall">) {
    this.#clock = clock;
    this.#checkedAt = clock.now();
    this.#steadySince = this.#checkedAt;
    this.#offsetMs = clock.wall() - this.#checkedAt;
  }

  /** Returns by how many milliseconds the wall clock has jumped since the last call, or 0. */
  check(): number {
    const now = this.#clock.now();
    const changeMs = this.#clock.wall() - now - this.#offsetMs;
    const toleranceMs = MIN_CLOCK_JUMP_MS + (now - this.#checkedAt) * MAX_CLOCK_SLEW_RATIO;
    this.#checkedAt = now;
    this.#offsetMs += changeMs;
    if (Math.abs(changeMs) <= toleranceMs) return 0;
    this.#steadySince = now;
    if (Math.abs(changeMs) > MAX_CLOCK_SKEW_MS) this.#largeJumpAt = now;
    return changeMs;
  }

  /** Returns the Unix time, on the current clock, of the last large jump. See `getPeriodStart`. */
  findLastJumpTime(): number | undefined {
    this.check();
    return this.#largeJumpAt === undefined ? undefined : this.#largeJumpAt + this.#offsetMs;
  }

  /**
   * Returns a test for whether the period from `since` to `until` is certainly over, for decisions
   * that cannot be undone. The wall clock alone cannot tell, so it must also have run without a
   * jump for the length of the period, or for `maxWaitMs`. Either this clock then dated the whole
   * period, or the period began before the wait and has passed in real time.
   */
  createExpiryTest(maxWaitMs: number): (since: number, until: number) => boolean {
    this.check();
    const steadyMs = this.#checkedAt - this.#steadySince;
    const now = this.#clock.wall();
    return (since, until) =>
      until <= now
        ? steadyMs >= Math.min(until - since, maxWaitMs)
        : isInFuture(since, now) && steadyMs >= until - since;
  }
}

/**
 * Calls `listener` with the size in milliseconds of each jump of the wall clock, until disposed.
 */
export function onClockJump(clock: Clock, listener: (jumpMs: number) => void): Disposable {
  const monitor = new WallClockMonitor(clock);
  const check = (): void => {
    timer = clock.after(CLOCK_JUMP_CHECK_INTERVAL_MS, check);
    const jumpMs = monitor.check();
    if (jumpMs !== 0) listener(jumpMs);
  };
  let timer = clock.after(CLOCK_JUMP_CHECK_INTERVAL_MS, check);
  return { [Symbol.dispose]: () => timer[Symbol.dispose]() };
}
