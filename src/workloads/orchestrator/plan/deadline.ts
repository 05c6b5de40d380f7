import type { PlanContext } from "./draft.ts";

/**
 * Returns the end of a period that began at `since`. A period whose end this leader has not seen
 * begins again, because it was dated by another clock, or the cluster had no leader.
 */
export function getObservedDeadline(context: PlanContext, since: number, periodMs: number): number {
  const { watchedSince = 0, findLastClockJump } = context;
  const observedFrom = Math.max(watchedSince, findLastClockJump?.() ?? 0);
  return since + periodMs > observedFrom ? since + periodMs : observedFrom + periodMs;
}
