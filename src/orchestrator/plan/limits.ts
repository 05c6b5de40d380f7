/** Default number of tasks retained per slot, including the running one. Matches Swarm. */
export const DEFAULT_TASK_HISTORY_LIMIT = 5;
/** Hard limit on tasks retained per slot, because every server holds each row in memory. */
export const MAX_TASK_HISTORY = 1_000;
/**
 * Default restart delay, as in Swarm. A task that runs for less than this time counts as an early
 * exit, and the delay applies from the second consecutive early exit.
 */
export const DEFAULT_RESTART_DELAY_MS = 5_000;
/**
 * Number of consecutive restarts at the default delay. The delay then doubles up to
 * `MAX_RESTART_DELAY_MS`, so that a crash loop does not keep a node busy.
 */
export const RESTARTS_BEFORE_BACKOFF = 5;
export const MAX_RESTART_DELAY_MS = 60_000;
/**
 * Maximum concurrent replacements for tasks of lost nodes, per remaining node. Prevents a failover
 * from overloading the surviving nodes.
 */
export const MAX_CONCURRENT_FAILOVERS_PER_NODE = 20;
/** Delay before checking whether more replacements can start. */
export const FAILOVER_RECHECK_DELAY_MS = 250;
/**
 * Delay before replaced tasks on lost nodes are marked for shutdown, so that the writes are
 * batched. The shutdown is not urgent, because the nodes are unreachable.
 */
export const LOST_TASK_SHUTDOWN_DELAY_MS = 500;
/**
 * While this many failovers are in progress, the planner defers stopping the old tasks, which would
 * double the number of writes. Each stop is deferred for at most `MAX_LOST_TASK_SHUTDOWN_DELAY_MS`.
 */
export const FAILOVER_BACKLOG_THRESHOLD = 100;
export const MAX_LOST_TASK_SHUTDOWN_DELAY_MS = 10_000;
/**
 * How long a replacement task waits for the old task to stop, if the old task never started and its
 * node is ready.
 */
export const PENDING_TASK_STOP_TIMEOUT_MS = 10_000;
/**
 * Maximum number of restart timestamps stored for a restart policy with a `Window`. If
 * `MaxAttempts` is larger, both the attempt limit and the window are scaled down by the same ratio.
 */
export const MAX_RESTART_TIMESTAMPS = 32;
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
 * Maximum number of tasks per plan that are placed one at a time. Affinity rules require this, and
 * each such placement evaluates every node.
 */
export const MAX_AFFINITY_TASKS_PER_PLAN = 50;
/** Bounds of the delay after a failure in a job that backs off. They are those of Kubernetes. */
export const MIN_JOB_BACKOFF_MS = 10_000;
export const MAX_JOB_BACKOFF_MS = 600_000;
/**
 * Number of volume bindings after which a plan places no further task. The bindings are written in
 * one atomic log entry, which cannot be split.
 */
export const MAX_VOLUME_BINDINGS_PER_PLAN = 300;
/**
 * Time after which the tasks of a down node are orphaned and their resources released. Matches
 * Swarm.
 */
export const TASK_ORPHAN_TIMEOUT_MS = 24 * 3_600_000;
/**
 * Default time that a task may take to start during an update before it counts as failed. Allows
 * for an image pull.
 */
export const DEFAULT_UPDATE_DEADLINE_MS = 600_000;
/**
 * Number of previous specs retained per service. Matches Kubernetes. Each spec can be as large as 1
 * MB.
 */
export const MAX_SERVICE_VERSIONS = 10;
/**
 * Maximum concurrent runs of a scheduled job that allows overlap, so that a hung job cannot fill
 * the cluster.
 */
export const MAX_CONCURRENT_JOB_RUNS = 10;
/** First automatically assigned VXLAN ID. As in Swarm, lower IDs are reserved for manual use. */
export const FIRST_VXLAN_ID = 4_096;
/** Range of automatically assigned published ports. Matches Swarm and Kubernetes. */
export const DYNAMIC_PORT_RANGE_START = 30_000;
export const DYNAMIC_PORT_RANGE_END = 32_767;
/** Maximum number of nodes that an explanation lists by name. */
export const MAX_NODES_IN_EXPLANATION = 3;
/** Maximum number of tasks in one explanation. */
export const MAX_TASKS_IN_EXPLANATION = 200;
/**
 * Number of ready nodes required for each concurrent rebalancing move. At least one move is always
 * allowed.
 */
export const NODES_PER_CONCURRENT_REBALANCE = 10;
/** Maximum number of moves in a rebalancing preview. */
export const MAX_REBALANCE_PREVIEW_MOVES = 1_000;
/**
 * Default time for which a node keeps its tasks after its agent stops gracefully. It is long enough
 * for an upgrade.
 */
export const DEFAULT_RESTART_GRACE_MS = 30_000;
/** Swarm's default heartbeat period, and the number of periods after which a node is down. */
export const DEFAULT_HEARTBEAT_MS = 5_000;
export const MAX_MISSED_HEARTBEATS = 3;

/** Maximum number of image volumes that a service records. Images declare one or two. */
export const MAX_IMAGE_VOLUMES = 32;

/**
 * Interval at which a pod is planned again while no node can enforce its network policies. The
 * planner does not watch Kubernetes objects, so it would miss the removal of a policy.
 */
export const POLICY_RECHECK_INTERVAL_MS = 5_000;

/** How long a new task waits for nodes to report whether they have the devices that it needs. */
export const DEVICE_SEARCH_TIMEOUT_MS = 10_000;

/** How often a task checks whether the data of its sidecars has been found. */
export const SIDECAR_DATA_RECHECK_MS = 1_000;

/** Maximum number of deleted volumes whose names the leader remembers, in order to warn of them. */
export const MAX_REMEMBERED_DELETIONS = 1_000;

/** Time after which the planner retries work for which the store had no room. */
export const QUOTA_RETRY_DELAY_MS = 5_000;
/** How much larger a task's spec may be than its predecessor's without needing room. */
export const MAX_REPLACEMENT_GROWTH_BYTES = 1024;
/**
 * Delay before a service is reported as blocked by the quota. It gives the planner time to free
 * space by deleting the service's old tasks.
 */
export const QUOTA_WAIT_REPORT_DELAY_MS = 3_000;
