import {
  getReplicaOrdinal,
  getServiceView,
  type ServiceRow,
  type TaskRow,
  type UpdateStrategy,
} from "../../../../model/workload/index.ts";

/** Returns the update or rollback strategy that currently applies. */
export function getCurrentStrategy({ spec, updateStatus }: ServiceRow): UpdateStrategy {
  const { update, rollback } = getServiceView(spec);
  return updateStatus?.state === "rollback_started" ? rollback : update;
}

/** Reports whether a slot is below the update's partition, and so stays on its version. */
export function isBelowPartition(service: ServiceRow, task: Pick<TaskRow, "slot">): boolean {
  return getReplicaOrdinal(task) < getCurrentStrategy(service).partition;
}

/** Reports whether a rolling update must skip a task. */
export function isExemptFromUpdate(service: ServiceRow, task: TaskRow): boolean {
  return getCurrentStrategy(service).isManual || isBelowPartition(service, task);
}
