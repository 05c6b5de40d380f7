/**
 * Timeout for connecting to a task before trying another one. Connecting takes about 1 ms within a
 * datacenter, and a lost packet adds 1 s.
 */
export const CONNECT_TIMEOUT_MS = 1_500;
/**
 * How long a client waits while no task is reachable. A stop-first update leaves a gap of a few
 * seconds.
 */
export const BACKEND_WAIT_TIMEOUT_MS = 10_000;
/** Delay before retrying after every task has failed once. */
export const BACKEND_RETRY_DELAY_MS = 100;
/** How long the load balancer deprioritizes a task after a failed connection. */
export const FAILED_BACKEND_PENALTY_MS = 2_000;
/**
 * Maximum number of concurrent proxied connections per process. Each uses two file descriptors and
 * about 10 KB.
 */
export const MAX_PROXIED_CONNECTIONS = 16_384;
/** Maximum number of client-to-task mappings stored for a port with session affinity. */
export const MAX_STICKY_CLIENTS = 10_000;
/** Listen backlog of each port. The kernel applies its own limit as well. */
export const ACCEPT_BACKLOG = 4_096;
/**
 * Interval for flushing byte counts to the metrics. Updating them for every chunk would cost as
 * much as forwarding it.
 */
export const TRAFFIC_METRICS_FLUSH_INTERVAL_MS = 100;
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
/**
 * Delay before saving the routing table after a change. Changes made in the meantime are included.
 */
export const ROUTING_TABLE_SAVE_DELAY_MS = 5_000;
/** Initial retry delay after a failed request to the leader. It doubles up to `RETRY_MAX_MS`. */
export const RETRY_MIN_MS = 100;
export const RETRY_MAX_MS = 2_000;
/** Retry interval for listening on a port that another program is using. */
export const LISTEN_RETRY_MS = 5_000;
/** Default drain timeout for a stopping task. It equals the default stop grace period. */
export const DEFAULT_DRAIN_TIMEOUT_MS = 10_000;
/** Idle timeout of a UDP session. The client's next datagram may then go to another task. */
export const UDP_IDLE_TIMEOUT_MS = 60_000;
/** Maximum number of concurrent clients per UDP port. Each uses one file descriptor. */
export const MAX_UDP_CLIENTS = 4_096;
/**
 * Maximum number of datagrams queued for a new client while its upstream socket opens, which takes
 * one event-loop tick.
 */
export const MAX_PENDING_DATAGRAMS = 16;
/** Interval for polling conntrack while a task drains. */
export const CONNTRACK_POLL_MS = 200;
/**
 * Fixed drain period that applies if the `conntrack` tool is missing, since open connections cannot
 * be listed without it.
 */
export const FALLBACK_DRAIN_PERIOD_MS = 2_000;
/** Timeout of the loopback connection that tests kernel forwarding. */
export const PROBE_TIMEOUT_MS = 2_000;

/** How long the relay to the Kubernetes API waits for one server to accept a connection. */
export const API_CONNECT_TIMEOUT_MS = 2_000;
/** How long that relay tries a server last after it has failed. */
export const API_SERVER_PENALTY_MS = 10_000;
/** Each watch needs a connection. The limit keeps one pod from using all of the agent's sockets. */
export const MAX_API_CONNECTIONS_PER_CLIENT = 512;
/** Interval at which the proxy looks for connections to tasks that have left the routing table. */
export const LOST_TASK_CHECK_INTERVAL_MS = 2_000;
/** How long such a task may ignore a connection attempt before its connections are aborted. */
export const LOST_TASK_PROBE_TIMEOUT_MS = 5_000;
