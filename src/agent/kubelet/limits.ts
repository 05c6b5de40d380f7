/** Maximum number of open connections to the kubelet port. Each scrape job keeps one open. */
export const MAX_CONNECTIONS = 128;
/**
 * Maximum number of requests that wait for the leader's decision on their token. This limits the
 * load that callers without a valid token can put on the leader.
 */
export const MAX_PENDING_AUTHORIZATIONS = 16;
/** Timeout for a client to complete the TLS handshake, and again to send its request. */
export const REQUEST_TIMEOUT_MS = 10_000;
/** Delay before the next attempt to bind a port that was taken. */
export const LISTEN_RETRY_MS = 60_000;
/** Scrapes within this time share one reading of the containers. */
export const STATS_MAX_AGE_MS = 5_000;
/** Maximum number of concurrent requests to the engine's stats API. */
export const STATS_CONCURRENCY = 8;
/** While no task changes, the node asks at this interval whether its pods still exist. */
export const POD_LIST_MAX_AGE_MS = 30_000;
/** Interval at which the node looks for new and ended containers whose logs it copies. */
export const LOG_SYNC_INTERVAL_MS = 1_000;
/** A log file is rotated at this size, as by the kubelet. One rotated file is retained. */
export const MAX_LOG_FILE_BYTES = 10 * 1024 * 1024;
/** How much of the end of a log file is read to find the position from which to continue. */
export const LOG_TAIL_BYTES = 256 * 1024;
