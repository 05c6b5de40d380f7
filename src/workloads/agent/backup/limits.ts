/** Age at which a lock is stale. Restic aborts sooner if it cannot renew its lock. */
export const STALE_LOCK_AGE_MS = 1_800_000;
/** Time to wait for a running restic to renew its lock, which it does every five minutes. */
export const LOCK_RENEWAL_WAIT_MS = 420_000;

/** Interval at which a node renews the lease of a job. */
export const LEASE_RENEWAL_INTERVAL_MS = 15_000;
/** Time allowed for a backup hook. */
export const HOOK_TIMEOUT_MS = 3_600_000;
/** Interval at which a container that waits for a restored volume asks the leader. */
export const RECOVERY_POLL_INTERVAL_MS = 1_000;
