// Keeps a restore from starting a task while a later task of its slot runs on another node.
import { appendToGroup } from "../../../lib/util/collections/maps.ts";
import {
  getServiceView,
  hasLocalData,
  isEndedState,
  type ServiceRow,
  type TaskRow,
} from "../../../model/workload/index.ts";
import { isTaskAssigned } from "../objects/workloads.ts";
import type { Steps } from "../steps.ts";
import { listRows, putRow, type Restore } from "./context.ts";

export const KEEP_SUCCESSORS_LOG_VERSION = 9;

/**
 * Hands each slot that has moved since the backup to the planner, if its tasks must not overlap.
 * The running successor stays in the store until it has stopped. The backup's task is marked as shut
 * down, because its node would start it at once: an agent waits only for its own tasks.
 */
export function* keepSuccessors(restore: Restore): Steps {
  const { current, restored } = restore;
  const revivedBySlot = yield* groupRevivedTasks(restore);
  for (const successor of listRows(current, "tasks")) {
    yield 1;
    const revived = revivedBySlot.get(formatSlotKey(successor)) ?? [];
    if (revived.every(({ nodeId }) => nodeId === successor.nodeId)) continue;
    if (!mayBeStarted(successor) || keepsRunning(restore, successor)) continue;
    const service = restored.objects.rows.services.get(successor.serviceId);
    if (service === undefined || !forbidsOverlap(service)) continue;
    // The rules for volumes decide where such a slot runs, and two nodes never share its data.
    if ([successor, ...revived].some((task) => hasLocalData(service, task))) continue;
    for (const task of revived)
      putRow(restore, "tasks", { ...task, status: buildShutdownStatus(restore, task) });
    // The restored state may give the successor's addresses to others, or lack their networks.
    const stopping = { desiredState: "remove", holdsSlot: false, networks: [] } as const;
    putRow(restore, "tasks", { ...successor, ...stopping });
  }
}

/** Groups the restored replicas that would start again, or on another node, by slot. */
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

/** Reports whether the backup also runs a task on its current node. */
function keepsRunning({ restored }: Restore, { id, nodeId }: TaskRow): boolean {
  const saved = restored.objects.rows.tasks.get(id);
  return saved?.nodeId === nodeId && saved.desiredState === "running";
}

function forbidsOverlap({ spec }: ServiceRow): boolean {
  const { isJob, identity, update } = getServiceView(spec);
  const isStopFirst = update.kind !== "budget" && update.order !== "start-first";
  return !isJob && (identity !== "none" || isStopFirst);
}

function buildShutdownStatus({ timeMs }: Restore, { status }: TaskRow): TaskRow["status"] {
  return {
    state: "shutdown",
    at: timeMs ?? status.at,
    message: "shutdown",
    error: "",
    containerId: status.containerId,
    pid: 0,
    exitCode: undefined,
    ports: [],
  };
}
