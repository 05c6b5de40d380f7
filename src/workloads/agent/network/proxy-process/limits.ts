/**
 * How long a process may take to answer a call. The agent then kills the proxy and starts another.
 * The timeout is long, because that ends all connections.
 */
export const CALL_TIMEOUT_MS = 30_000;
/**
 * How long a process that no longer listens keeps its connections. This bounds the life of a
 * replaced process that holds WebSockets or database connections.
 */
export const DRAIN_TIMEOUT_MS = 10 * 60_000;
/** Interval at which the proxy checks whether it should exit. */
export const SUPERVISION_INTERVAL_MS = 250;
/** Maximum length of a Unix socket's path on macOS. Linux allows 107 bytes. */
export const MAX_SOCKET_PATH_BYTES = 103;
