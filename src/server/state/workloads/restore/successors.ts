// Keeps a restore from starting a task while a later task of its slot still runs.

import { appendToGroup } from "../../../../lib/util/collections/maps.ts";
import { buildResourceId } from "../../../../model/index.ts";
import {
  getInstanceName,
  getServiceView,
  hasLocalData,
  isEndedState,
  type ServiceRow,
  type TaskRow,
} from "../../../../model/workload/index.ts";
import { listRows, putRow, type Restore } from "../../restore/context.ts";
import type { Steps } from "../../steps.ts";
import { isTaskAssigned } from "../tables.ts";
import { buildShutdownStatus } from "./ended-tasks.ts";

/**
 * Lets the planner refill each slot whose task was replaced since the backup, if its tasks must not
 * overlap. The successor stays in the store until it has stopped. The backup's task is marked as
 * shut down, because its agent would start it without waiting for tasks on other nodes.
 */
export function* keepSuccessors(restore: Restore): Steps {
  const { current, restored } = restore;
  const revivedBySlot = yield* groupRevivedTasks(restore);
  for (const successor of listRows(current, "tasks")) {
    yield 1;
    const revived = revivedBySlot.get(formatSlotKey(successor));
    if (revived === undefined) continue;
    if (!mayBeStarted(successor) || keepsRunning(restore, successor)) continue;
    const service = restored.objects.rows.services.get(successor.serviceId);
    if (service === undefined || !forbidsOverlap(service)) continue;
    // The rules for volumes decide where such a slot runs, and two nodes never share its data.
    if ([successor, ...revived].some((task) => hasLocalData(service, task))) continue;
    for (const task of revived)
      putRow(restore, "tasks", { ...task, status: buildShutdownStatus(restore, task) });
    // Release the addresses: the backup may assign them to other tasks, or lack the networks.
    const stopping = { desiredState: "remove", holdsSlot: false, networks: [] } as const;
    putRow(restore, "tasks", { ...successor, ...stopping });
    keepPod(restore, successor);
  }
}

/** Keeps a stopping task's Pod, so that users can see it, and force its deletion. */
function keepPod(restore: Restore, task: TaskRow): void {
  const id = buildResourceId("Pod", task.spec.Namespace, getInstanceName(task) ?? task.id);
  const row = restore.current.objects.rows.resources.get(id);
  if (row !== undefined) putRow(restore, "resources", row);
}

/** Returns, for each slot, the backup's active tasks that have since ended or changed nodes. */
function* groupRevivedTasks({
  current,
  restored,
}: Restore): Generator<number, ReadonlyMap<string, readonly TaskRow[]>> {
  const bySlot = new Map<string, TaskRow[]>();
  for (const task of listRows(restored, "tasks")) {
    yield 1;
    const isWanted = task.desiredState === "ready" || task.desiredState === "running";
    if (task.slot === 0 || !isWanted || isEndedState(task.status.state)) continue;
    const latest = current.objects.rows.tasks.get(task.id);
    if (latest?.nodeId !== task.nodeId || isEndedState(latest.status.state))
      appendToGroup(bySlot, formatSlotKey(task), task);
  }
  return bySlot;
}

function formatSlotKey({ serviceId, slot }: TaskRow): string {
  return `${serviceId}/${slot}`;
}

function mayBeStarted(task: TaskRow): boolean {
  return isTaskAssigned(task) && task.desiredState !== "ready" && !isEndedState(task.status.state);
}

/** Reports whether the backup has this task on the same node, with desired state `running`. */
function keepsRunning({ restored }: Restore, { id, nodeId }: TaskRow): boolean {
  const saved = restored.objects.rows.tasks.get(id);
  return saved?.nodeId === nodeId && saved.desiredState === "running";
}

function forbidsOverlap({ spec }: ServiceRow): boolean {
  const { isJob, identity, update, taskSpec } = getServiceView(spec);
  // A standalone pod would end with its task, instead of getting a new one.
  if (isJob || taskSpec.Instance?.Suffix === "none") return false;
  const isStopFirst = update.kind !== "budget" && update.order !== "start-first";
  return identity !== "none" || isStopFirst;
}
