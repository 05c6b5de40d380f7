import {
  bytesSchema,
  dictionary,
  finiteNumberSchema,
  list,
  optional,
  record,
  type Schema,
  stringSchema,
  throwSchemaError,
  validateListedFields,
} from "../../lib/util/schema.ts";
import { defineMethod, returns } from "../method.ts";
import { COMPUTED_QUERY, LEADER_QUERY, REPORT, USAGE_REPORT } from "../method-classes.ts";
import { getInstanceName } from "../workload/instances.ts";
import type { NodeDescription, TaskRow } from "../workload/rows.ts";
import { MAX_USAGE_NAME_LENGTH, USAGE_BACKFILL_BATCH_SIZE } from "./limits.ts";
import type {
  ContainerUsage,
  NodeUsage,
  NodeUsageHistory,
  ResourceUsage,
  ServiceUsage,
  ServiceUsageHistory,
  TaskUsage,
} from "./types.ts";

/** Identifies a task in the usage history, even after the task has been deleted from the store. */
export interface TaskIdentity {
  readonly id: string;
  readonly serviceId: string;
  readonly name: string;
}

/**
 * Returns the task's pod name if it has one, and otherwise the task name that `service ps` shows.
 */
export function getTaskDisplayName(task: TaskRow): string {
  return getInstanceName(task) ?? `${task.serviceName}.${task.slot || task.nodeId}`;
}

export interface TaskSample extends TaskIdentity {
  readonly windowMs: number;
  readonly containers: readonly ContainerUsage[];
}

/** One measurement of a node and its tasks. It has no timestamp, because clocks can differ. */
export interface NodeSample {
  readonly windowMs: number;
  /** The time until the agent's next sample. */
  readonly intervalMs: number;
  readonly capacity: ResourceUsage & { readonly diskBytes?: number | undefined };
  /** Keyed by `NodeMetric`. A metric that the node cannot measure is absent. */
  readonly metrics: Readonly<Record<string, number>>;
  readonly tasks: readonly TaskSample[];
}

/** Histories in the encoding of `UsageSeries`. */
export interface UsageBackfill {
  readonly series: Uint8Array;
  readonly tasks: readonly TaskBackfill[];
}

interface TaskBackfill extends TaskIdentity {
  /** Time since the task was last sampled. */
  readonly ageMs: number;
  readonly series: Uint8Array;
}

const amount: Schema<number> = (value, path) => {
  const number = finiteNumberSchema(value, path);
  return number >= 0 ? number : throwSchemaError("a number that is not negative", path);
};
const shortText: Schema<string> = (value, path) => {
  const text = stringSchema(value, path);
  return text.length <= MAX_USAGE_NAME_LENGTH
    ? text
    : throwSchemaError(`at most ${MAX_USAGE_NAME_LENGTH} characters`, path);
};
const resources = { cpuCores: amount, memoryBytes: amount };
const identity = { id: shortText, serviceId: shortText, name: shortText };
const reporter = { agentId: stringSchema, node: stringSchema };

const sample = record<NodeSample>({
  windowMs: amount,
  intervalMs: amount,
  capacity: record<NodeSample["capacity"]>({ ...resources, diskBytes: optional(amount) }),
  metrics: dictionary(amount),
  tasks: list(
    record<TaskSample>({
      ...identity,
      windowMs: amount,
      containers: list(record<ContainerUsage>({ ...resources, name: shortText })),
    }),
  ),
});

const taskBackfills = list(
  record<TaskBackfill>({ ...identity, ageMs: amount, series: bytesSchema }),
);

const backfill = record<UsageBackfill>({
  series: bytesSchema,
  // The leader allocates a whole history for each entry, however small the entry is.
  tasks: (value, path) =>
    Array.isArray(value) && value.length > USAGE_BACKFILL_BATCH_SIZE
      ? throwSchemaError(`at most ${USAGE_BACKFILL_BATCH_SIZE} tasks`, path)
      : taskBackfills(value, path),
});

/**
 * The RPC methods for resource usage. They use only the leader's memory and never write to the log.
 */
export const USAGE_METHODS = {
  /**
   * Records a usage sample. The response sets `needsHistory` if this is the first sample that the
   * leader has received from the agent.
   */
  "Usage.Report": defineMethod(
    USAGE_REPORT,
    { ...reporter, sample },
    returns<{ readonly needsHistory: boolean }>(),
  ),
  /** Fills the gaps in the leader's copy of an agent's history. */
  "Usage.Backfill": defineMethod(USAGE_REPORT, { ...reporter, backfill }, returns<void>()),
  /** Describes an agent that is not a node. The leader keeps the description in memory. */
  "Usage.Describe": defineMethod(
    REPORT,
    {
      ...reporter,
      description: validateListedFields<NodeDescription>({
        Engine: validateListedFields({ EngineVersion: stringSchema }),
      }),
    },
    returns<void>(),
  ),
  "Usage.Nodes": defineMethod(LEADER_QUERY, {}, returns<readonly NodeUsage[]>()),
  /** An empty namespace selects all services. */
  "Usage.Services": defineMethod(
    COMPUTED_QUERY,
    { namespace: stringSchema },
    returns<readonly ServiceUsage[]>(),
  ),
  /**
   * Returns the usage of running tasks. `service` and `node` filter by name or ID, and an empty
   * filter matches all tasks.
   */
  "Usage.Tasks": defineMethod(
    COMPUTED_QUERY,
    { namespace: stringSchema, service: stringSchema, node: stringSchema },
    returns<readonly TaskUsage[]>(),
  ),
  /** Returns `undefined` if the node does not exist. */
  "Usage.NodeHistory": defineMethod(
    LEADER_QUERY,
    { node: stringSchema, windowMs: amount },
    returns<NodeUsageHistory | undefined>(),
  ),
  /** Returns `undefined` if the service does not exist. */
  "Usage.ServiceHistory": defineMethod(
    COMPUTED_QUERY,
    { service: stringSchema, windowMs: amount },
    returns<ServiceUsageHistory | undefined>(),
  ),
} as const;
