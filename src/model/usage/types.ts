/**
 * Resource usage as the leader reports it. These types are also the JSON of `/v1/usage/*`. A value
 * that is unknown is `null`, never 0.
 */

export interface ResourceUsage {
  /** CPU time per second: 1 is one fully used core. */
  readonly cpuCores: number;
  /** The working set, which excludes the inactive file cache. */
  readonly memoryBytes: number;
}

export interface SampleTiming {
  /** Time since the sample was taken. */
  readonly ageMs: number;
  /** The period over which rates are averaged. */
  readonly windowMs: number;
}

export interface ContainerUsage extends ResourceUsage {
  /** The container's name, or empty if the task does not report a status for each container. */
  readonly name: string;
}

/** The usage of a task, which is the sum over its running containers. */
export interface TaskUsageSample extends ResourceUsage, SampleTiming {
  readonly containers: readonly ContainerUsage[];
}

export const TASK_METRICS = ["cpuCores", "memoryBytes"] as const;
export type TaskMetric = (typeof TASK_METRICS)[number];

export const NODE_METRICS = [
  ...TASK_METRICS,
  // Used space on the file system of the data directory.
  "diskBytes",
  "diskReadBytesPerSecond",
  "diskWriteBytesPerSecond",
  "networkReceiveBytesPerSecond",
  "networkTransmitBytesPerSecond",
] as const;
export type NodeMetric = (typeof NODE_METRICS)[number];

/** A metric is `null` if the node's operating system does not provide it. */
type NodeUsageSample = SampleTiming & Readonly<Record<NodeMetric, number | null>>;

export interface NodeCapacity extends ResourceUsage {
  readonly diskBytes: number | null;
}

/** `unreachable`: the agent has failed. `no-data`: it is alive, but has sent no recent sample. */
type MissingUsageReason = "unreachable" | "no-data";

export interface NodeUsage {
  /** The agent's name in gossip and the catalog. */
  readonly name: string;
  /** The agent's node ID in the orchestrator, or empty if the agent is not an orchestrator node. */
  readonly nodeId: string;
  readonly capacity: NodeCapacity | null;
  readonly usage: NodeUsageSample | null;
  /** Set if `usage` is `null`. */
  readonly missing?: MissingUsageReason;
}

export interface ServiceUsage {
  readonly id: string;
  readonly name: string;
  /** A Kubernetes namespace or a Compose project, or empty. */
  readonly namespace: string;
  readonly runningTasks: number;
  /** The number of running tasks that have a recent sample. */
  readonly measuredTasks: number;
  /** The sum over the measured tasks, or `null` if there are none. */
  readonly usage: ResourceUsage | null;
}

/** A running task and its latest sample. */
export interface TaskUsage {
  readonly id: string;
  /**
   * The task's display name: its pod name if it has one, `SERVICE.NODE-ID` for a global service,
   * and `SERVICE.SLOT` otherwise.
   */
  readonly name: string;
  readonly serviceId: string;
  readonly service: string;
  readonly namespace: string;
  /** The agent name of the task's node. Empty if the caller may not read the node. */
  readonly node: string;
  readonly usage: TaskUsageSample | null;
}

/** One value for each timestamp, or `null` where there is no sample. */
export type UsageSeriesValues = readonly (number | null)[];
export type TaskUsageColumns = Readonly<Record<TaskMetric, UsageSeriesValues>>;

export interface UsageTimeline {
  /** Evenly spaced Unix times in seconds, oldest first. */
  readonly timestamps: readonly number[];
  readonly stepSeconds: number;
}

export interface NodeUsageHistory
  extends UsageTimeline,
    Readonly<Record<NodeMetric, UsageSeriesValues>> {
  readonly name: string;
  readonly capacity: NodeCapacity | null;
}

export interface TaskUsageHistory extends TaskUsageColumns {
  readonly id: string;
  readonly name: string;
  /** The name of the agent that ran the task. Empty if the caller may not read that node. */
  readonly node: string;
  readonly isRunning: boolean;
}

/**
 * The usage history of a service. Each value is the sum over all of the service's tasks, including
 * tasks that have ended.
 */
export interface ServiceUsageHistory extends UsageTimeline, TaskUsageColumns {
  readonly id: string;
  readonly name: string;
  /** The number of tasks that contribute to each sum. */
  readonly measuredTasks: UsageSeriesValues;
  /** The histories of individual tasks, with running tasks first. The list may be truncated. */
  readonly tasks: readonly TaskUsageHistory[];
  /** The number of tasks that are in the sums, but not in `tasks`. */
  readonly omittedTasks: number;
}

/** The leader's latest samples. */
export interface TaskUsageSource {
  /**
   * Returns a task's latest sample, or `undefined` if it has none or the sample is stale. A running
   * task gets a sample every five seconds.
   */
  getTaskUsage(taskId: string): TaskUsageSample | undefined;
}
