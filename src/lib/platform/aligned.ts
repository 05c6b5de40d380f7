/** A timer may fire so many milliseconds before its time. */
const EARLY_MS = 2;

/**
 * Milliseconds until the clock shows the next multiple of a period. Periodic work that waits so wakes an idle process once for all of it, and waking costs more than
 * the work does.
 */
export function untilAligned(nowMs: number, periodMs: number): number {
  return Math.ceil((Math.floor((nowMs + EARLY_MS) / periodMs) + 1) * periodMs - nowMs);
}
