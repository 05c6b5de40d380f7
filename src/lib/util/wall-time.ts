/**
 * Rules for Unix timestamps that were stored earlier, possibly by another node or while a clock was
 * wrong. All times are in milliseconds.
 */

/**
 * Maximum difference between two clocks that both count as correct. Within it, a scheduled run is
 * never repeated.
 */
export const MAX_CLOCK_SKEW_MS = 5 * 60_000;

/**
 * A time before the first version of Kvorum. An earlier timestamp comes from a clock that was
 * behind, typically after a reset to 1970 or to the date of the firmware.
 */
export const EARLIEST_PLAUSIBLE_TIME_MS = 1_767_225_600_000; // 2026-01-01

/** How long after its time a scheduled run still starts if the time of the last run is unknown. */
const UNKNOWN_LAST_RUN_LOOKBACK_MS = 60_000;

/** Reports whether a past event is dated in the future, so that its real time is unknown. */
export function isInFuture(at: number, now: number): boolean {
  return at > now + MAX_CLOCK_SKEW_MS;
}

/** Reports whether a timestamp comes from a clock that was far behind and has been corrected. */
export function isImplausiblyOld(at: number, now: number): boolean {
  return at < EARLIEST_PLAUSIBLE_TIME_MS && now >= EARLIEST_PLAUSIBLE_TIME_MS;
}

/**
 * Returns the time at which a delay ends that began at `since`. If `since` is in the future, the
 * delay counts as over, because it would otherwise last for as long as the clock was wrong.
 */
export function getDelayEnd(since: number, delayMs: number, now: number): number {
  return isInFuture(since, now) ? 0 : since + delayMs;
}

/**
 * Reports whether an event happened within the last `windowMs`. One dated in the future did not.
 */
export function isWithinWindow(at: number, windowMs: number, now: number): boolean {
  return getDelayEnd(at, windowMs, now) > now;
}

/**
 * Returns the time after which the next run of a schedule is due. A last run that is dated in the
 * future is ignored, so that the schedule continues from the present.
 */
export function getScheduleBaseTime(lastRunAt: number, now: number): number {
  return isInFuture(lastRunAt, now) ? now - UNKNOWN_LAST_RUN_LOOKBACK_MS : lastRunAt;
}

/**
 * Returns the latest time of a schedule that is later than `after` and not later than `now`, or
 * `undefined` if there is none. `getNext` returns the schedule's first time after its argument.
 */
export function findLatestDueTime(
  getNext: (after: number) => number,
  after: number,
  now: number,
): number | undefined {
  const first = getNext(after);
  if (first > now) return undefined;
  if (getNext(first) > now) return first;
  // Binary search, since a suspended job may have missed many thousands of runs.
  let low = first;
  for (let high = now; high - low > 1000; ) {
    const middle = Math.floor((low + high) / 2);
    if (getNext(middle) <= now) low = middle;
    else high = middle;
  }
  return getNext(low);
}

/**
 * Returns the time from which to count a period whose end cannot be undone, such as a job's
 * deadline. If the clock has jumped since the period began, the period starts again at the jump.
 */
export function getPeriodStart(since: number, now: number, jumpedAt: number | undefined): number {
  return jumpedAt !== undefined && (since < jumpedAt || isInFuture(since, now)) ? jumpedAt : since;
}
