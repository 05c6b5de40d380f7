/** Maximum time by which a timer may fire ahead of its deadline. */
const EARLY_MS = 2;

/**
 * Returns the milliseconds until the next multiple of `periodMs`. Aligning periodic tasks lets them
 * share one wakeup, which matters because waking an idle process costs more than running the tasks.
 */
export function getDelayUntilNextPeriodMs(nowMs: number, periodMs: number): number {
  return Math.ceil((Math.floor((nowMs + EARLY_MS) / periodMs) + 1) * periodMs - nowMs);
}
