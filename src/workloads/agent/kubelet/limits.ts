/** Maximum number of open connections to the kubelet port. Each scrape job keeps one open. */
export const MAX_CONNECTIONS = 128;
/**
 * Maximum number of requests that wait for the leader's decision on their token. This limits the
 * load that callers without a valid token can put on the leader.
 */
export const MAX_PENDING_AUTHORIZATIONS = 16;
/** Timeout for a client to complete the TLS handshake, and again to send its request. */
export const REQUEST_TIMEOUT_MS = 10_000;
/** A log file is rotated at this size, as by the kubelet. One rotated file is retained. */
export const MAX_LOG_FILE_BYTES = 10 * 1024 * 1024;
/** How much of the end of a log file is read to find the position from which to continue. */
export const LOG_TAIL_BYTES = 256 * 1024;
