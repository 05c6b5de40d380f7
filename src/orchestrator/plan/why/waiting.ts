import type { ServiceRow, TaskRow } from "../../../model/workload/index.ts";
import type { WorkloadStateView } from "../../../server/state/index.ts";
import { findUnmetDependency } from "../dependencies.ts";
import { isTaskScheduled } from "../node-loads.ts";
import { groupBySlot } from "../service-tasks.ts";
import { isRunning, isTaskTerminal, shouldTaskRun } from "../states.ts";
import { describeContainers } from "./containers.ts";

/** Lists the reasons why a service cannot make progress, other than the lack of a suitable node. */
export function listServiceBlockers(
  view: WorkloadStateView,
  service: ServiceRow,
  tasks: readonly TaskRow[],
): readonly string[] {
  const { spec, job } = service;
  if (spec.Suspended === true) return ["the service is suspended"];
  if (job?.failedAt !== undefined) return ["the job has failed too often and starts no more tasks"];
  const slots = groupBySlot(tasks);
  const active = tasks.filter((task) => shouldTaskRun(task) && !isTaskTerminal(task));
  const unready = active.filter((task) => isRunning(task) && task.status.ready === false);
  const troubled = [...unready, ...active.filter((task) => !isRunning(task))];
  const isShortOfReplicas = active.length < (spec.Mode.Replicated?.Replicas ?? 0);
  return [
    findUnmetDependency(view, service, slots.values()),
    unready.length > 0 && `${unready.length} ${unready.length === 1 ? "is" : "are"} not ready`,
    troubled.flatMap(describeContainers)[0],
    spec.Identity === "ordered" &&
      isShortOfReplicas &&
      "each replica starts when all lower ones are ready and its previous task has ended",
  ].filter((text) => typeof text === "string");
}

/** Suggests how to unblock a slot with a stable identity whose previous task is on a down node. */
export function suggestBlockedSlotFix(view: WorkloadStateView, task: TaskRow): readonly string[] {
  const node = view.nodes.get(task.nodeId);
  if (node?.status.state !== "down" || !isTaskScheduled(task) || isTaskTerminal(task)) return [];
  if (view.services.get(task.serviceId)?.spec.Identity === undefined) return [];
  const name = node.description?.Hostname || node.id;
  return [
    `The task may still be running, so it is not replaced. Bring ${name} back or, if it is switched off, run: kvorum node rm ${name}`,
  ];
}
