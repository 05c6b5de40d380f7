// Tells a replica that is broken from one that fails because something else is down.
import {
  getServiceView,
  isTaskNodeUnreachable,
  isTaskServing,
  type ServiceRow,
  type TaskRow,
  type UnhealthyVerdict,
} from "../../model/workload/index.ts";
import type { WorkloadStateView } from "../../server/state/index.ts";
import { groupBySlot, hasSlotExhaustedRestarts, shouldTaskRun } from "./plan/index.ts";

/**
 * Decides whether a replacement could help an unhealthy task. It cannot while a dependency is down.
 * If no replica is healthy, the cause may be an undeclared dependency, so only the first is replaced.
 */
export function judgeUnhealthyTask(view: WorkloadStateView, taskId: string): UnhealthyVerdict {
  const service = view.services.get(view.tasks.get(taskId)?.serviceId ?? "");
  if (service === undefined) return "replace";
  if (hasUnavailableDependency(view, service)) return "spare";
  const tasks = view.tasksOfService(service.id);
  const [first = [], ...others] = [...groupBySlot(tasks)]
    .sort(([one], [other]) => (one < other ? -1 : 1))
    .map(([, slot]) => slot)
    .filter((slot) => slot.some(shouldTaskRun) || hasSlotExhaustedRestarts(slot));
  const { dependencies } = getServiceView(service.spec);
  if (others.length === 0 && dependencies.length === 0) return "replace";
  const hasHealthyPeer = tasks.some((task) => task.id !== taskId && isAvailable(view, task));
  return hasHealthyPeer || first.some(({ id }) => id === taskId) ? "confirm" : "spare";
}

/** Reports whether a service needs, directly or through others, one that has no ready task. */
export function hasUnavailableDependency(view: WorkloadStateView, service: ServiceRow): boolean {
  const reached = new Set([service]);
  for (const { spec } of reached)
    for (const { Service } of getServiceView(spec).dependencies) {
      const dependency = view.services.get(view.idOf("services", Service) ?? "");
      if (dependency !== undefined) reached.add(dependency);
    }
  reached.delete(service);
  return [...reached].some(
    ({ id, job }) =>
      job === undefined && !view.tasksOfService(id).some((task) => isAvailable(view, task)),
  );
}

function isAvailable(view: WorkloadStateView, task: TaskRow): boolean {
  const isLost = isTaskNodeUnreachable(task, view.nodes.get(task.nodeId));
  return shouldTaskRun(task) && isTaskServing(task) && !isLost;
}
