/**
 * Maximum changes and estimated size of task specs in one log entry of a plan: enough to amortize a
 * write, but few enough to apply in one tick.
 */
export const MAX_ENTRY_CHANGES = 512;
export const MAX_ENTRY_SPEC_BYTES = 256 * 1024;
/** Delay before retrying a failed plan write. */
export const PLANNER_RETRY_DELAY_MS = 500;
/**
 * Minimum interval between node rescans caused by membership changes. The first change is handled
 * immediately.
 */
export const MEMBER_RESCAN_MIN_INTERVAL_MS = 100;
/**
 * Maximum number of attempts to write a node's report when it conflicts with concurrent writes. If
 * all attempts fail, the node must resend the report.
 */
export const MAX_REPORT_ATTEMPTS = 8;
/** Maximum statuses per log entry, at a few hundred bytes each. A single report may exceed this. */
export const MAX_TASK_STATUSES_PER_ENTRY = 1_000;
/** Idle timeout of a task log session. Readers poll about once per second. */
export const LOG_SESSION_IDLE_TIMEOUT_MS = 20_000;
/** Maximum number of concurrent task log readers. */
export const MAX_LOG_SESSIONS = 100;
/**
 * Maximum bytes buffered per log reader before nodes must wait. Nodes send chunks of at most 64
 * KiB.
 */
export const MAX_LOG_BUFFER_BYTES = 1024 * 1024;
/**
 * If a node has not polled for routing changes for this long, the leader assumes that it routes no
 * traffic. The timeout is long because a node updates its kernel state between polls, which can
 * take seconds on a busy host. A failed node delays task shutdowns only once, by at most this time.
 */
export const ROUTING_WATCHER_IDLE_TIMEOUT_MS = 10_000;
/**
 * Maximum time that a stopping task waits for nodes to acknowledge the routing change. Healthy
 * nodes respond within milliseconds.
 */
export const ROUTING_ACK_TIMEOUT_MS = 2_000;
/** Time allowed for a proxy's attempts to connect one client, each of which takes up to 1.5 s. */
export const ROUTING_CONNECT_ATTEMPTS_MS = 10_000;
/**
 * Number of routing changes retained, at a few hundred bytes each. A node that is further behind
 * gets a full snapshot.
 */
export const MAX_RETAINED_ROUTING_CHANGES = 20_000;

/** The IDs of this many nodes fit in one gossip event about deliveries. */
export const DELIVERY_NODES_PER_EVENT = 12;
