/**
 * Timeout for connecting to a task before trying another one. Connecting takes about 1 ms within a
 * datacenter, and a lost packet adds 1 s.
 */
export const CONNECT_TIMEOUT_MS = 1_500;
/**
 * A connection is idle after this long without traffic, unless its client is waiting for a
 * response. Idle connections do not keep a task from stopping.
 */
export const CONNECTION_IDLE_MS = 200;
/**
 * Wait times of the blocking query for routing changes. The agent uses the shorter times while
 * tasks are draining or a port has failed to open, so that it can report progress promptly.
 */
export const ROUTING_QUERY_WAIT_MS = 10_000;
export const DRAIN_POLL_TIMEOUT_MS = 50;
export const BIND_ERROR_POLL_TIMEOUT_MS = 1_000;
/**
 * After applying routing changes, the agent delays its next query by this factor times the duration
 * of the update, up to `ROUTING_THROTTLE_MAX_MS`. This limits CPU use while thousands of tasks
 * start.
 */
export const ROUTING_THROTTLE_FACTOR = 30;
export const ROUTING_THROTTLE_MAX_MS = 100;
/**
 * How long a starting agent waits for a server before it uses its saved routing table. The agent
 * prefers to wait because the saved ports may have been reassigned to other tasks.
 */
export const ROUTING_INITIAL_SYNC_TIMEOUT_MS = 2_000;
/** Initial retry delay after a failed request to the leader. It doubles up to `RETRY_MAX_MS`. */
export const RETRY_MIN_MS = 100;
export const RETRY_MAX_MS = 2_000;

/** Interval at which the proxy looks for connections to tasks that have left the routing table. */
export const LOST_TASK_CHECK_INTERVAL_MS = 2_000;
/** How long such a task may ignore a connection attempt before its connections are aborted. */
export const LOST_TASK_PROBE_TIMEOUT_MS = 5_000;

/**
 * How long a starting node keeps its ingress ports closed while it joins the routes' networks. The
 * limit keeps one broken network from closing the routes of the others.
 */
export const INGRESS_JOIN_TIMEOUT_MS = 60_000;
