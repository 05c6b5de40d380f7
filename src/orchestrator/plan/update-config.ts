import {
  getOrdinal,
  type ServiceRow,
  type ServiceSpec,
  type TaskRow,
  type UpdateConfig,
} from "../../model/index.ts";

/** Swarm's default update config. */
const DEFAULT_CONFIG: UpdateConfig = { Parallelism: 1, MaxFailureRatio: 0, Order: "stop-first" };

export type UpdateBudget = NonNullable<UpdateConfig["Budget"]>;

/** Reports whether a service is updated within a budget, rather than in Swarm's batches. */
export function hasUpdateBudget({ UpdateConfig, Identity }: ServiceSpec): boolean {
  return (
    UpdateConfig?.Budget !== undefined || UpdateConfig?.Recreate === true || Identity !== undefined
  );
}

/** Returns the config that applies now. A budget applies to rollbacks as well. */
export function getUpdateConfig({ spec, updateStatus }: ServiceRow): UpdateConfig {
  const isRollback = updateStatus?.state === "rollback_started" && !hasUpdateBudget(spec);
  return (isRollback ? spec.RollbackConfig : spec.UpdateConfig) ?? DEFAULT_CONFIG;
}

/** Returns the limits for a service that has a budget. They always allow some progress. */
export function getUpdateBudget(service: ServiceRow): UpdateBudget {
  const { Budget, Recreate, Parallelism } = getUpdateConfig(service);
  if (Recreate === true) return { MaxSurge: 0, MaxUnavailable: Number.POSITIVE_INFINITY };
  const MaxSurge = service.spec.Identity === undefined ? (Budget?.MaxSurge ?? 0) : 0;
  const unavailable = Budget?.MaxUnavailable ?? (Parallelism || Number.POSITIVE_INFINITY);
  return { MaxSurge, MaxUnavailable: MaxSurge === 0 ? Math.max(1, unavailable) : unavailable };
}

/** Reports whether a slot lies below the partition, so that it keeps its version. */
export function isBelowPartition(service: ServiceRow, task: Pick<TaskRow, "slot">): boolean {
  return getOrdinal(task) < (getUpdateConfig(service).Partition ?? 0);
}

/** Reports whether updates must leave a task alone. */
export function isExemptFromUpdate(service: ServiceRow, task: TaskRow): boolean {
  return getUpdateConfig(service).Manual === true || isBelowPartition(service, task);
}
