import {
  MASS_FAILURE_FRACTION,
  MASS_FAILURE_MIN_COUNT,
  MASS_FAILURE_WINDOW_MS,
} from "../limits.ts";

/**
 * Rate-limits marking members as failed in the catalog. When much of a pool becomes unreachable at
 * once, the cause is usually the network or this server, and most members return within seconds.
 * Members over the limit are marked later.
 */
export class MemberFailureLimiter {
  /** The times at which members were marked failed in the current window, oldest first. */
  #recentFailures: number[] = [];

  /**
   * Returns true and records a failure if the rate limit allows marking one more member as failed.
   * The limit depends on `members`, the size of the gossip pool.
   */
  take(nowMs: number, members: number): boolean {
    this.#recentFailures = this.#recentFailures.filter((at) => nowMs - at < MASS_FAILURE_WINDOW_MS);
    if (
      this.#recentFailures.length >=
      Math.max(MASS_FAILURE_MIN_COUNT, Math.floor(members * MASS_FAILURE_FRACTION))
    )
      return false;
    this.#recentFailures.push(nowMs);
    return true;
  }

  clear(): void {
    this.#recentFailures = [];
  }
}
