/** How long a task failure stays in the overview after its slot has recovered. */
export const RECENT_FAILURE_MS = 15 * 60_000;
/** How long a failed update stays in the overview after its rollback has completed. */
export const RECENT_ROLLBACK_MS = 60 * 60_000;
/** The number of failures of one replica that make a crash loop. */
export const CRASH_LOOP_FAILURES = 3;
/** A replica that has run for this long is no longer in a crash loop. */
export const STABLE_RUN_MS = 2 * 60_000;
/** How long a new task may take to become ready before it is reported. */
export const START_GRACE_MS = 30_000;
/** How long a summary of unchanged state is reused. Problems also appear and expire with time. */
export const MAX_SUMMARY_AGE_MS = 5_000;
/**
 * A summary of changed state is reused for this multiple of the time that it took to compute. This
 * limits its share of the CPU in a large cluster, and keeps a small cluster's summary current.
 */
export const SUMMARY_REUSE_FACTOR = 10;
/** Upper bound of that reuse, so that a failure always appears promptly. */
export const MAX_SUMMARY_STALENESS_MS = 1_000;
