/** Default timeouts for network checks and script checks. They match Consul. */
export const NETWORK_CHECK_TIMEOUT_MS = 10_000;
export const SCRIPT_CHECK_TIMEOUT_MS = 30_000;
/**
 * Maximum number of concurrent network checks, not counting slow ones. Further checks queue, so
 * that thousands do not connect simultaneously.
 */
export const NETWORK_CHECK_CONCURRENCY = 256;
/**
 * Maximum number of concurrent script checks, which share the machine with the services they check.
 */
export const SCRIPT_CHECK_CONCURRENCY = 32;
/**
 * Maximum time for which a check counts toward the concurrency limit, so that slow checks cannot
 * block other checks. With a limit of 32, at least 128 scripts can start per second.
 */
export const CHECK_SLOT_TIMEOUT_MS = 250;
/** Number of new checks that start together. It matches the limit on concurrent script checks. */
export const FIRST_RUN_BATCH_SIZE = SCRIPT_CHECK_CONCURRENCY;
/** Interval between those batches, which allows 500 first runs per second. */
export const FIRST_RUN_BATCH_INTERVAL_MS = 64;
/** Maximum number of concurrent catalog writes. */
export const CATALOG_SYNC_CONCURRENCY = 32;
/**
 * Base interval between full anti-entropy syncs, scaled up in large clusters. Matches Consul's
 * `ae_interval`.
 */
export const FULL_SYNC_INTERVAL_MS = 60_000;
/** Cluster size above which the full sync interval grows. Each doubling adds one base interval. */
export const FULL_SYNC_SCALE_THRESHOLD_NODES = 128;
/** Retry delay after a failed full sync. Matches Consul. */
export const FULL_SYNC_RETRY_DELAY_MS = 15_000;
/**
 * Retry delay after a full sync that failed because no server was available. Gossip usually
 * announces a new server sooner.
 */
export const NO_SERVER_RETRY_DELAY_MS = 3_000;
/**
 * Window over which agents spread their syncs after a server joins, scaled up in large pools.
 * Matches Consul.
 */
export const SERVER_JOIN_SYNC_JITTER_MS = 3_000;
/**
 * Maximum random sync delay after a server joins, per pool member. A value of 10 ms spreads the
 * syncs to about 100 per second, which a server handles easily.
 */
export const SYNC_JITTER_PER_MEMBER_MS = 10;
/**
 * Delay before the next sync if a server joined during the current sync. The delay prevents a burst
 * of joins from causing a burst of queries.
 */
export const SERVER_JOIN_RESYNC_DELAY_MS = 1_000;
/**
 * Number of registration files read or written concurrently at startup and shutdown. Processing
 * thousands sequentially takes seconds.
 */
export const REGISTRATION_FILE_CONCURRENCY = 32;
/**
 * Maximum size of a Docker exec's output stream, including frame headers. Only the tail of longer
 * output is used.
 */
export const DOCKER_STREAM_MAX_BYTES = 1024 * 1024;
