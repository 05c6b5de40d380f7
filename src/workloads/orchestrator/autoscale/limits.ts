/** Samples from a task's first seconds are ignored, because they measure its startup. */
export const TASK_WARM_UP_PERIOD_MS = 15_000;
