/** Interval at which a worker reports its progress to the agent. */
export const WORKER_PROGRESS_INTERVAL_MS = 200;
/** A failed worker keeps its link open for this long, so that the peer can read the cause. */
export const WORKER_LINGER_MS = 1_000;
/** The worker's weight when CPUs are busy. A container's default is 1024. */
export const WORKER_CPU_SHARES = 256;
/** Maximum length of a worker's standard error that is kept for a message. */
export const MAX_WORKER_STDERR_LENGTH = 2_000;
/** Time allowed for importing the worker's image, which has about 100 MB. */
export const IMAGE_IMPORT_TIMEOUT_MS = 300_000;
/** Interval at which a node with a transfer reports to the leader and gets its jobs. */
export const TRANSFER_SYNC_INTERVAL_MS = 200;
/** Delay before a failed call to the leader, or a step that must not fail, is tried again. */
export const TRANSFER_RETRY_DELAY_MS = 2_000;
/** How long a job waits for containers to release a volume. A sandbox outlives its task briefly. */
export const VOLUME_RELEASE_TIMEOUT_MS = 20_000;
/** Time allowed for deleting a volume, which may have millions of files. */
export const VOLUME_REMOVAL_TIMEOUT_MS = 600_000;
