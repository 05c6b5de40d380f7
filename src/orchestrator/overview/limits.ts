/** How long a task failure stays in the overview after its slot has recovered. */
export const RECENT_FAILURE_WINDOW_MS = 15 * 60_000;
/** How long a failed update stays in the overview after its rollback has completed. */
export const RECENT_ROLLBACK_WINDOW_MS = 60 * 60_000;
/** The number of failures of one replica that make a crash loop. */
export const CRASH_LOOP_FAILURE_THRESHOLD = 3;
/** A replica has recovered from a failure once it has run for this long since. */
export const RECOVERED_AFTER_MS = 30_000;
/** Maximum number of problems that get remedies. Finding them examines every node. */
export const MAX_PROBLEMS_WITH_REMEDIES = 50;
/** Maximum number of claims per service that the overview reads to find their nodes. */
export const MAX_CLAIM_LOOKUPS = 4_000;
/** How long a summary of unchanged state is reused. Problems also appear and expire with time. */
export const MAX_SUMMARY_AGE_MS = 5_000;
/**
 * After the state changes, a cached summary is still served for this factor times the time that it
 * took to compute. This limits CPU use in large clusters, while summaries of small clusters stay
 * current.
 */
export const SUMMARY_CACHE_TTL_MULTIPLIER = 10;
/**
 * Maximum time for which a cached summary is served after the state changes, so that failures
 * appear promptly.
 */
export const MAX_SUMMARY_STALENESS_MS = 1_000;
/** A backup counts as missed this long after its time, or when the next one is due. */
export const MAX_BACKUP_DELAY_MS = 3_600_000;
/** How long a claim may lack a volume, or an autoscaler its target, while a chart is installed. */
export const MAX_OBJECT_WAIT_MS = 60_000;
/** How long an autoscaler may lack metrics. Its pods may take as long to start. */
export const MAX_METRICS_DELAY_MS = 5 * 60_000;
/** How long a CronJob's run may delay the next one. `Forbid` exists to allow some delay. */
export const MAX_SCHEDULE_DELAY_MS = 15 * 60_000;
/** How long a task may take to stop, or an object to be deleted, after its grace period. */
export const MAX_STOP_DELAY_MS = 5 * 60_000;
/** A replica with a health check counts as a server once it has run for this long. */
export const MIN_SERVER_UPTIME_MS = 5 * 60_000;
/** How long before its expiry the certificate in a route's secret becomes a problem. */
export const CERTIFICATE_EXPIRY_WARNING_MS = 14 * 86_400_000;
/** The number of a failed task's log lines in a notification. */
export const LOG_TAIL_LINES = 3;
/** How long a notification waits for those lines. */
export const LOG_TAIL_TIMEOUT_MS = 3_000;
