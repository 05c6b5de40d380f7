/** The worker's weight when CPUs are busy. A container's default is 1024. */
export const WORKER_CPU_SHARES = 256;
/** Maximum length of a worker's standard error that is kept for a message. */
export const MAX_WORKER_STDERR_LENGTH = 2_000;
/** Interval at which a node with a transfer reports to the leader and gets its jobs. */
export const TRANSFER_SYNC_INTERVAL_MS = 200;
/** Delay before a failed call to the leader, or a step that must not fail, is tried again. */
export const TRANSFER_RETRY_DELAY_MS = 2_000;
/** How long a job waits for containers to release a volume. A sandbox outlives its task briefly. */
export const VOLUME_RELEASE_TIMEOUT_MS = 20_000;
/** Time allowed for deleting a volume, which may have millions of files. */
export const VOLUME_REMOVAL_TIMEOUT_MS = 600_000;
