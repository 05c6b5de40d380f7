import {
  getReplicaOrdinal,
  type ServiceRow,
  type ServiceSpec,
  type TaskRow,
  type UpdateConfig,
} from "../../model/workload/index.ts";

/** Swarm's default update config. */
const DEFAULT_CONFIG: UpdateConfig = { Parallelism: 1, MaxFailureRatio: 0, Order: "stop-first" };

export type UpdateBudget = NonNullable<UpdateConfig["Budget"]>;

/**
 * Reports whether a service's updates are limited by a surge and unavailability budget, rather than
 * by Swarm's fixed-size batches.
 */
export function hasUpdateBudget({ UpdateConfig, Identity }: ServiceSpec): boolean {
  return (
    UpdateConfig?.Budget !== undefined || UpdateConfig?.Recreate === true || Identity !== undefined
  );
}

/**
 * Returns the update or rollback config that currently applies. If the service has an update
 * budget, the budget also applies to rollbacks.
 */
export function getUpdateConfig({ spec, updateStatus }: ServiceRow): UpdateConfig {
  const isRollback = updateStatus?.state === "rollback_started" && !hasUpdateBudget(spec);
  return (isRollback ? spec.RollbackConfig : spec.UpdateConfig) ?? DEFAULT_CONFIG;
}

/**
 * Returns the surge and unavailability limits of a service's update budget. At least one limit is
 * positive, so the update can always make progress.
 */
export function getUpdateBudget(service: ServiceRow): UpdateBudget {
  const { Budget, Recreate, Parallelism } = getUpdateConfig(service);
  if (Recreate === true) return { MaxSurge: 0, MaxUnavailable: Number.POSITIVE_INFINITY };
  const MaxSurge = service.spec.Identity === undefined ? (Budget?.MaxSurge ?? 0) : 0;
  const unavailable = Budget?.MaxUnavailable ?? (Parallelism || Number.POSITIVE_INFINITY);
  return { MaxSurge, MaxUnavailable: MaxSurge === 0 ? Math.max(1, unavailable) : unavailable };
}

/**
 * Reports whether a slot's ordinal is below the update's `Partition`. Such a slot stays on its
 * current version.
 */
export function isBelowPartition(service: ServiceRow, task: Pick<TaskRow, "slot">): boolean {
  return getReplicaOrdinal(task) < (getUpdateConfig(service).Partition ?? 0);
}

/**
 * Reports whether a rolling update must skip a task, because updates are manual or the task's
 * ordinal is below `Partition`.
 */
export function isExemptFromUpdate(service: ServiceRow, task: TaskRow): boolean {
  return getUpdateConfig(service).Manual === true || isBelowPartition(service, task);
}
