import { memoizeByObject } from "../../../lib/util/memoize.ts";
import { getServiceOptions, type ServiceOptions } from "../service-options.ts";
import type {
  EndpointSpec,
  NetworkAttachmentConfig,
  ServiceDependency,
  ServiceMode,
  ServiceSpec,
  TaskSpec,
  UpdateConfig,
} from "../spec.ts";
import { getTaskView, type TaskView } from "./task.ts";

/** The normalized form of a `ServiceSpec`. */
export interface ServiceView {
  readonly mode: WorkloadMode;
  readonly isJob: boolean;
  /** Whether the service has one task on each node, as a global service or a global job. */
  readonly isGlobal: boolean;
  readonly identity: "none" | "ordered" | "parallel";
  readonly isSuspended: boolean;
  readonly holdsReleasedTask: boolean;
  readonly update: UpdateStrategy;
  readonly rollback: UpdateStrategy;
  /** The spec that new tasks store. */
  readonly taskSpec: TaskSpec;
  readonly task: TaskView;
  readonly options: ServiceOptions;
  readonly dependencies: readonly ServiceDependency[];
  readonly endpoint: EndpointSpec;
  /** The networks of tasks that list none. Old clients set them on the service. */
  readonly networks: readonly NetworkAttachmentConfig[];
}

export type WorkloadMode =
  | { readonly kind: "replicated"; readonly replicas: number }
  | { readonly kind: "global" | "global-job" }
  | {
      readonly kind: "replicated-job";
      readonly completions: number;
      /** If absent, all completions may run at once. */
      readonly maxConcurrent: number | undefined;
      readonly maxFailures: number | undefined;
      readonly backsOff: boolean;
      readonly isWorkQueue: boolean;
    };

export type UpdateStrategy = BatchStrategy | BudgetStrategy;

interface UpdateRules {
  readonly order: "stop-first" | "start-first";
  readonly onFailure: "pause" | "continue" | "rollback";
  /** How long a new task is monitored for failure. */
  readonly monitorMs: number;
  /** How long a task must be ready before it counts as available. */
  readonly minReadyMs: number;
  /** Slots with a lower ordinal stay on their version, even when their task is replaced. */
  readonly partition: number;
  /** If true, a slot gets the new version only when its task ends. */
  readonly isManual: boolean;
  /** If true, a user holds the update, and no replica changes its revision. */
  readonly isPaused: boolean;
  /** If true, all old tasks stop before any new one is created. */
  readonly recreates: boolean;
}

/** Replaces a fixed number of tasks at a time, and reacts to failures, as Swarm does. */
export interface BatchStrategy extends UpdateRules {
  readonly kind: "batches";
  /** Infinity for all tasks at once. */
  readonly parallelism: number;
  readonly delayMs: number;
  readonly maxFailureRatio: number;
}

/**
 * Replaces tasks as fast as two limits allow, and never pauses, as Kubernetes does. At least one
 * limit is positive, so the update can always make progress.
 */
export interface BudgetStrategy extends UpdateRules {
  readonly kind: "budget";
  readonly maxSurge: number;
  readonly maxUnavailable: number;
}

// What absent fields mean. These values are part of the stored format.
const ABSENT_UPDATE_CONFIG: UpdateConfig = {
  Parallelism: 1,
  MaxFailureRatio: 0,
  Order: "stop-first",
};
const ABSENT_MONITOR_NS = 5e9;

/** Returns the view of a service spec. Specs are immutable, so each view is built once. */
export const getServiceView = memoizeByObject((spec: ServiceSpec): ServiceView => {
  const mode = toMode(spec.Mode);
  const update = toUpdateStrategy(spec);
  return {
    mode,
    isJob: mode.kind === "replicated-job" || mode.kind === "global-job",
    isGlobal: mode.kind === "global" || mode.kind === "global-job",
    identity: spec.Identity ?? "none",
    isSuspended: spec.Suspended === true,
    holdsReleasedTask: spec.ReleasedBy !== undefined,
    update,
    // A budget also applies to rollbacks.
    rollback: update.kind === "budget" ? update : toBatchStrategy(spec.RollbackConfig),
    taskSpec: spec.TaskTemplate,
    task: getTaskView(spec.TaskTemplate),
    options: getServiceOptions(spec.Labels),
    dependencies: spec.DependsOn ?? [],
    endpoint: spec.EndpointSpec ?? {},
    networks: spec.Networks ?? [],
  };
});

function toMode({ Replicated, Global, ReplicatedJob, GlobalJob }: ServiceMode): WorkloadMode {
  if (GlobalJob !== undefined) return { kind: "global-job" };
  if (ReplicatedJob !== undefined)
    return {
      kind: "replicated-job",
      completions: ReplicatedJob.TotalCompletions ?? 1,
      maxConcurrent: ReplicatedJob.MaxConcurrent,
      maxFailures: ReplicatedJob.MaxFailures,
      backsOff: ReplicatedJob.BackOff === true,
      isWorkQueue: ReplicatedJob.UntilSuccess === true,
    };
  if (Global !== undefined) return { kind: "global" };
  return { kind: "replicated", replicas: Replicated?.Replicas ?? 1 };
}

function toUpdateStrategy(spec: ServiceSpec): UpdateStrategy {
  const { UpdateConfig: config = ABSENT_UPDATE_CONFIG, Identity } = spec;
  const { Budget, Parallelism } = config;
  const rules = toUpdateRules(config);
  if (rules.recreates)
    return { kind: "budget", ...rules, maxSurge: 0, maxUnavailable: Number.POSITIVE_INFINITY };
  if (Budget === undefined && Identity === undefined) return toBatchStrategy(config);
  // A slot with a stable identity never has two tasks.
  const maxSurge = Identity === undefined ? (Budget?.MaxSurge ?? 0) : 0;
  const unavailable = Budget?.MaxUnavailable ?? (Parallelism || Number.POSITIVE_INFINITY);
  const maxUnavailable = maxSurge === 0 ? Math.max(1, unavailable) : unavailable;
  return { kind: "budget", ...rules, maxSurge, maxUnavailable };
}

function toBatchStrategy(config = ABSENT_UPDATE_CONFIG): BatchStrategy {
  return {
    kind: "batches",
    ...toUpdateRules(config),
    parallelism: config.Parallelism || Number.POSITIVE_INFINITY,
    delayMs: (config.Delay ?? 0) / 1e6,
    maxFailureRatio: config.MaxFailureRatio,
  };
}

function toUpdateRules(config: UpdateConfig): UpdateRules {
  return {
    order: config.Order,
    onFailure: config.FailureAction ?? "pause",
    monitorMs: (config.Monitor ?? ABSENT_MONITOR_NS) / 1e6,
    minReadyMs: (config.MinReady ?? 0) / 1e6,
    partition: config.Partition ?? 0,
    isManual: config.Manual === true,
    isPaused: config.Paused === true,
    recreates: config.Recreate === true,
  };
}
