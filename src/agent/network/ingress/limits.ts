/**
 * How long an unused connection to a task stays open. It is shorter than the timeouts of common
 * servers, so that a task rarely closes a connection just as a request is sent on it.
 */
export const BACKEND_IDLE_TIMEOUT_MS = 1_500;
/** Maximum number of unused connections per task. */
export const MAX_IDLE_BACKEND_CONNECTIONS = 256;
/** Timeout for connecting to a task before trying another one. */
export const CONNECT_TIMEOUT_MS = 1_500;
/** Maximum number of tasks to try for one request. */
export const MAX_BACKEND_ATTEMPTS = 4;
/** How long an idle client connection stays open. Cloud load balancers reuse theirs for 60 s. */
export const CLIENT_IDLE_TIMEOUT_MS = 75_000;
/** Time limit for receiving a request's headers. Bodies may stream for any length of time. */
export const HEADERS_TIMEOUT_MS = 60_000;
/** Maximum size of the headers of a request or a response. */
export const MAX_HEADER_BYTES = 64 * 1024;
/** Maximum number of concurrent client connections per port. */
export const MAX_CLIENT_CONNECTIONS = 16_384;
/** Pipelined requests that may wait on one client connection before the proxy closes it. */
export const MAX_WAITING_CLIENT_REQUESTS = 1_024;
/** Retry interval for listening on a port that another program is using. */
export const LISTEN_RETRY_MS = 1_000;
