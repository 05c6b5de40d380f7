/** Time allowed for listing or creating a repository. Restic itself retries for 15 minutes. */
export const RESTIC_QUERY_TIMEOUT_MS = 60_000;
/** A transfer fails after this long without progress, so that stopped tasks resume. */
export const RESTIC_IDLE_TIMEOUT_MS = 300_000;
/** A backup reports that it waits for the repository after this long without progress. */
export const STALL_REPORT_DELAY_MS = 30_000;
/** A job reports that it waits for a listing after this long. */
export const SLOW_QUERY_REPORT_DELAY_MS = 10_000;
/** Time allowed for deleting backups and their data. The next prune continues the work. */
export const RESTIC_PRUNE_TIMEOUT_MS = 3_600_000;
/** Time allowed for checking the repository's structure. */
export const RESTIC_CHECK_TIMEOUT_MS = 3_600_000;
/** Time that restic gets to remove its lock after an interrupt. */
export const RESTIC_STOP_GRACE_MS = 5_000;
/** Maximum length of restic's standard error that is kept for a message. */
export const MAX_RESTIC_STDERR_BYTES = 4_096;
/** Maximum size of a listing, which has about 700 bytes for each backup. */
export const MAX_RESTIC_OUTPUT_BYTES = 64 * 1024 * 1024;
/** Delay between attempts on a locked repository. */
export const LOCK_RETRY_DELAY_MS = 3_000;
/** Time for which a job waits for a prune to end before it stops any task. */
export const LONG_LOCK_WAIT_MS = 600_000;
/** Time for which a transfer waits for a lock. Tasks may be stopped meanwhile. */
export const SHORT_LOCK_WAIT_MS = 60_000;
/** Age at which a lock is stale. Restic aborts sooner if it cannot renew its lock. */
export const STALE_LOCK_AGE_MS = 1_800_000;
/** Time to wait for a running restic to renew its lock, which it does every five minutes. */
export const LOCK_RENEWAL_WAIT_MS = 420_000;
/** A backup that is dated further ahead than this came from a wrong clock. */
export const MAX_CLOCK_SKEW_MS = 600_000;

/** Interval at which a node compares its volumes' schedules with the clock. */
export const SCHEDULE_CHECK_INTERVAL_MS = 1_000;
/** Delay before a node retries a job that it could not begin or clean up after. */
export const JOB_RETRY_DELAY_MS = 5_000;
/** Interval at which a node renews the lease of a job. */
export const LEASE_RENEWAL_INTERVAL_MS = 15_000;
/** Interval at which a node asks whether a volume's tasks have stopped. */
export const QUIET_POLL_INTERVAL_MS = 250;
/** Time allowed for a volume's tasks to stop. */
export const QUIET_TIMEOUT_MS = 600_000;
/** Interval at which a container that waits for a restored volume asks the leader. */
export const RECOVERY_POLL_INTERVAL_MS = 1_000;
/** Time allowed for a backup hook. */
export const HOOK_TIMEOUT_MS = 3_600_000;
/** Maximum number of jobs of one kind on a node that wait for their turn. */
export const MAX_QUEUED_JOBS = 1_000;
