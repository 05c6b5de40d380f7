import { type Explanation, explain, readError } from "../../../../model/index.ts";
import {
  explainPause,
  getServiceView,
  isTaskPaused,
  isTaskServing,
  type ServiceRow,
  type TaskRow,
} from "../../../../model/workload/index.ts";
import type { WorkloadStateView } from "../../../../server/state/index.ts";
import { findUnmetDependency } from "../dependencies.ts";
import { formatNodeRemoval, listNamesakes } from "../node-status.ts";
import { isTaskScheduled } from "../placement/node-loads.ts";
import { getJobSchedule } from "../placement/schedule.ts";
import { explainLostReach } from "../reach.ts";
import { groupBySlot } from "../service-tasks.ts";
import { isRunning, isTaskLive, isTaskTerminal } from "../states.ts";
import { describeContainers } from "./containers.ts";

/** Lists the reasons why a service cannot make progress, other than the lack of a suitable node. */
export function listServiceBlockers(
  view: WorkloadStateView,
  service: ServiceRow,
  tasks: readonly TaskRow[],
): readonly Explanation[] {
  const { spec, job } = service;
  const { mode, identity, isSuspended } = getServiceView(spec);
  if (isSuspended) return [explain("service-suspended")];
  if (job?.failedAt !== undefined)
    return [explain(getJobSchedule(service).scheduled ? "run-out-of-time" : "job-gave-up")];
  const slots = groupBySlot(tasks);
  const active = tasks.filter(isTaskLive);
  const unready = active.filter((task) => isRunning(task) && !isTaskServing(task));
  const troubled = [...unready, ...active.filter((task) => !isRunning(task))];
  const isShortOfReplicas = mode.kind === "replicated" && active.length < mode.replicas;
  const unhealthy = active.find(({ status }) => status.cause === "unhealthy");
  const stuck = troubled.find(({ status }) => status.state === "preparing" && status.error !== "");
  return [
    findUnmetDependency(view, service, slots.values()),
    explainLostReach(view, service),
    unready.length > 0 && explain("tasks-unready", { n: unready.length }),
    (unready.some(isTaskPaused) ? explainPause() : readError(unhealthy?.status)) ??
      troubled.flatMap(describeContainers)[0],
    readError(stuck?.status),
    identity === "ordered" && isShortOfReplicas && explain("ordered-start"),
  ].filter((each) => typeof each === "object");
}

/** Suggests how to unblock a slot with a stable identity whose previous task is on a down node. */
export function suggestBlockedSlotFix(
  view: WorkloadStateView,
  task: TaskRow,
): readonly Explanation[] {
  const node = view.nodes.get(task.nodeId);
  if (node?.status.state !== "down" || !isTaskScheduled(task) || isTaskTerminal(task)) return [];
  const service = view.services.get(task.serviceId);
  if (service === undefined || getServiceView(service.spec).identity === "none") return [];
  const name = node.description?.Hostname || node.id;
  const command = formatNodeRemoval(node, listNamesakes(view, node));
  return [explain("fix-lost-task", { node: name, command })];
}
