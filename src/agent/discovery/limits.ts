/** Number of recent user events that an agent buffers. Matches Consul. */
export const USER_EVENT_BUFFER_SIZE = 256;
/** Number of status changes, with their output, retained per check. */
export const CHECK_HISTORY_MAX_ENTRIES = 10;
/** Default limit on a check's output. Matches Consul's `check_output_max_size`. */
export const CHECK_OUTPUT_MAX_BYTES = 4096;
/**
 * Maximum delay before the first output of a failing check is synced. As in Consul, a service that
 * is only starting causes no write, but an operator soon sees why a broken one fails.
 */
export const FIRST_FAILURE_OUTPUT_DELAY_MS = 15_000;
/** Minimum check interval. Matches Consul. */
export const CHECK_INTERVAL_MIN_MS = 1_000;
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
 * Lower bound on `deregister_critical_service_after`. Matches Consul's
 * `check_deregister_interval_min`.
 */
export const DEREGISTER_CRITICAL_AFTER_MIN_MS = 60_000;
/**
 * Interval between scans for critical services to deregister. Matches Consul's
 * `check_reap_interval`.
 */
export const REAP_INTERVAL_MS = 30_000;
/** Retry delay after a failed query of a remote alias check. */
export const ALIAS_CHECK_RETRY_DELAY_MS = 5_000;
/** A TTL check's state file is rewritten once it is older than the TTL divided by this number. */
export const CHECK_STATE_SAVES_PER_TTL = 2;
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
/**
 * Maximum number of entries in the agent's cache. Each one holds a blocking query open on a server.
 */
export const CACHE_ENTRIES_MAX = 1024;
/**
 * Limit on the estimated memory of all entries in the agent's cache, including their keys and JSON
 * text.
 */
export const CACHE_MAX_BYTES = 128 * 1024 * 1024;
/**
 * How long a cache hit waits for the servers to reauthorize its ACL token before the cached
 * response is served anyway.
 */
export const CACHE_REAUTHORIZE_WAIT_MS = 1_000;
/** A cache entry is evicted after being unused for this long. Matches Consul. */
export const CACHE_TTL_MS = 72 * 3_600_000;
/** Interval between scans for expired cache entries. */
export const CACHE_SWEEP_INTERVAL_MS = 10 * 60_000;
/**
 * If a blocking query returns unchanged data within this time, the cache assumes that the query did
 * not block and delays the next query.
 */
export const CACHE_MIN_BLOCKING_TIME_MS = 100;
export const CACHE_REFRESH_THROTTLE_MS = 1_000;
/**
 * Backoff after a failed query: a fixed delay for the first retries, then doubling up to one
 * minute, plus up to 100% jitter. Matches Consul.
 */
export const CACHE_RETRY_MS = 250;
export const CACHE_RETRIES_BEFORE_BACKOFF = 3;
export const CACHE_RETRY_MAX_MS = 60_000;
/** Maximum number of concurrent remote execs. Further requests are ignored. */
export const REMOTE_EXEC_CONCURRENCY = 32;
/** Exit code reported if the command could not be started. Matches Consul. */
export const REMOTE_EXEC_START_FAILED_CODE = 255;
/** Remote exec output is flushed when a chunk is full or after the idle time. Both match Consul. */
export const REMOTE_EXEC_CHUNK_BYTES = 4 * 1024;
export const REMOTE_EXEC_FLUSH_DELAY_MS = 500;
/** Amount of buffered output at which backpressure is applied to the command. */
export const REMOTE_EXEC_MAX_BUFFER_BYTES = 64 * 1024;
/** Bounds on the heartbeat interval that the client requests. Each heartbeat is a KV write. */
export const REMOTE_EXEC_WAIT_MIN_MS = 100;
export const REMOTE_EXEC_WAIT_MAX_MS = 60_000;
/**
 * Longest TTL whose renewals are acknowledged before they are saved. If a crash loses one, the next
 * follows soon. That is not true of a daily job's check.
 */
export const MAX_SHORT_TTL_MS = 60_000;
