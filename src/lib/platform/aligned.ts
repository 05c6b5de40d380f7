/** How early a timer can fire. */
const EARLY_MS = 2;

/**
 * Returns the milliseconds until the next multiple of `periodMs`. Aligned periodic tasks share one
 * wakeup of an idle process, which costs more than the tasks themselves.
 */
export function msUntilNextPeriod(nowMs: number, periodMs: number): number {
  return Math.ceil((Math.floor((nowMs + EARLY_MS) / periodMs) + 1) * periodMs - nowMs);
}
