import type { Explanation } from "../../../model/index.ts";
import { type ArrivingTask, listContainers, type TaskRow } from "../../../model/workload/index.ts";
import type { WorkloadStateView } from "../../../server/state/index.ts";
import { explainLostReach, isWorking } from "../plan/index.ts";

/** Returns why tasks must not be stopped, if their successors could not reach a backend. */
export function findLostReach(
  view: WorkloadStateView,
  tasks: readonly TaskRow[],
): Explanation | undefined {
  return [...new Set(tasks.filter(isWorking).map(({ serviceId }) => serviceId))]
    .flatMap((id) => view.services.get(id) ?? [])
    .map((service) => explainLostReach(view, service))
    .find((reason) => reason !== undefined);
}

/** Adds the secrets with which a node can pull a task's images in advance. */
export function toArrivingTask(view: WorkloadStateView, task: TaskRow): ArrivingTask {
  const pullSecrets = listContainers(task.spec)
    .flatMap(({ PullSecrets = [] }) => PullSecrets.filter(({ Kind }) => Kind === "secret"))
    .flatMap(({ Name }) => view.secrets.get(view.idOf("secrets", Name) ?? "") ?? [])
    // Exclude Swarm secrets, which a task may reference only by ID.
    .filter(({ spec }) => spec.Entries !== undefined);
  return { task, pullSecrets };
}
