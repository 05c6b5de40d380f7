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
/** Initial delay before the agent restarts the proxy. It doubles up to `RESTART_MAX_MS`. */
export const RESTART_MIN_MS = 50;
export const RESTART_MAX_MS = 5_000;
/** Delay before a failed worker process is replaced. */
export const WORKER_RESTART_DELAY_MS = 1_000;
/** Delay before log lines and metrics are sent, so that one message carries many. */
export const REPORT_DELAY_MS = 100;
/** Maximum number of log lines that wait for an agent. Later ones are only counted. */
export const MAX_PENDING_LOG_LINES = 1_000;
/** Maximum number of connection times per service that wait for an agent. Later ones are lost. */
export const MAX_PENDING_SAMPLES = 10_000;
/** Maximum length of a Unix socket's path on macOS. Linux allows 107 bytes. */
export const MAX_SOCKET_PATH_BYTES = 103;
/** How long a new ingress proxy waits for unreachable tasks, while its node joins their networks. */
export const STARTUP_WAIT_MS = 10_000;
