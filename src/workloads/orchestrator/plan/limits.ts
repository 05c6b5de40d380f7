/** Delay before checking whether more replacements can start. */
export const FAILOVER_RECHECK_DELAY_MS = 250;
/**
 * While this many failovers are in progress, the planner defers stopping the old tasks, which would
 * double the number of writes. Each stop is deferred for at most `MAX_LOST_TASK_SHUTDOWN_DELAY_MS`.
 */
export const FAILOVER_BACKLOG_THRESHOLD = 100;
export const MAX_LOST_TASK_SHUTDOWN_DELAY_MS = 10_000;
/**
 * A node is ranked last for a service after this many task failures within
 * `NODE_FAILURE_WINDOW_MS`. Matches Swarm.
 */
export const NODE_FAILURE_THRESHOLD = 5;
export const NODE_FAILURE_WINDOW_MS = 300_000;
/**
 * Maximum number of tasks that one plan creates for a service, so that planning fits in one
 * event-loop tick. The next plan creates the remaining tasks.
 */
export const MAX_NEW_TASKS_PER_PLAN = 500;
/**
 * Number of volume bindings after which a plan places no further task. The bindings are written in
 * one atomic log entry, which cannot be split.
 */
export const MAX_VOLUME_BINDINGS_PER_PLAN = 300;
/**
 * Default time that a task may take to start during an update before it counts as failed. Allows
 * for an image pull.
 */
export const DEFAULT_UPDATE_DEADLINE_MS = 600_000;
/** Range of automatically assigned published ports. Matches Swarm and Kubernetes. */
export const DYNAMIC_PORT_RANGE_START = 30_000;
export const DYNAMIC_PORT_RANGE_END = 32_767;
/** Maximum number of nodes that an explanation lists by name. */
export const MAX_NODES_IN_EXPLANATION = 3;

/** Maximum number of deleted volumes whose names the leader remembers, in order to warn of them. */
export const MAX_REMEMBERED_DELETIONS = 1_000;

/** Time after which the planner retries work for which the store had no room. */
export const QUOTA_RETRY_DELAY_MS = 5_000;
/**
 * Delay before a service is reported as blocked by the quota. It gives the planner time to free
 * space by deleting the service's old tasks.
 */
export const QUOTA_WAIT_REPORT_DELAY_MS = 3_000;

/** How long the planner collects task starts before it records the health of their revision. */
export const HEALTH_RECORD_DELAY_MS = 1_000;

/** How often nodes report the requests of an updating service, and the planner compares them. */
export const REQUEST_CHECK_INTERVAL_MS = 1_000;
