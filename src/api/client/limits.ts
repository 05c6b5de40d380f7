/** Connection timeout. Matches Go's default dialer, which Consul's client uses. */
export const CONNECT_TIMEOUT_MS = 30_000;
/** Applies instead if the client has another agent to try. It allows for one lost packet. */
export const FAILOVER_CONNECT_TIMEOUT_MS = 2_500;
/**
 * Maximum size of a buffered response body. It fits a list of a million keys but stops a runaway
 * response from exhausting memory. Snapshots are streamed instead.
 */
export const MAX_CLIENT_RESPONSE_BYTES = 1024 * 1024 * 1024;
/** Maximum length of the response text that is included in an error message. */
export const MAX_ERROR_TEXT_CHARS = 8192;
/**
 * Concurrent requests of one client, by kind. Their sum is below the 200 connections that an agent
 * allows per address by default.
 */
export const MAX_ORDINARY_REQUESTS = 32;
export const MAX_URGENT_REQUESTS = 16;
export const MAX_BLOCKING_QUERIES = 128;
/** Idle connections count toward the agent's limit, which the host's other programs share. */
export const MAX_IDLE_CONNECTIONS = 32;

/** How long a write without a timeout waits for an agent to restart. */
export const DEFAULT_RESTART_WAIT_MS = 15_000;
export const RESTART_RETRY_DELAY_MS = 200;
