import { getDelayEnd } from "../../../lib/util/wall-time.ts";
import { explain } from "../../../model/index.ts";
import {
  getDriverCapability,
  isTaskReady,
  listSlotStorageTemplates,
  type TaskDecisionSource,
  type TaskRow,
} from "../../../model/workload/index.ts";
import { checkAvailable } from "./availability.ts";
import type { ServiceDraft } from "./draft.ts";
import { MAX_LOST_TASK_SHUTDOWN_DELAY_MS } from "./limits.ts";
import { mayBeRunning } from "./liveness.ts";
import { findFailingFilter } from "./placement/filters.ts";
import type { SchedulerNodeInfo } from "./placement/node-loads.ts";
import { isWithinCapacity } from "./placement/overcommit.ts";
import { isPendingTaskBlocked, placeBesidePredecessor } from "./placement/place.ts";
import { getTaskRequirements } from "./placement/task-requirements.ts";
import { cancelReplacement, listWanted, outlastsDrain, splitByJobRun } from "./restart.ts";
import { getRestartDelayEnd } from "./restart-policy.ts";
import { getSlotKey, type SlotTaskList } from "./service-tasks.ts";
import { chooseRoles, compareRevisions, findWorkingTask, isBaseline } from "./slots.ts";
import { getTaskStateRank, isRunning, isTaskTerminal, shouldTaskRun } from "./states.ts";
import { hasRevisionSizes } from "./updates/revision-sizes.ts";

const PREPARED = getTaskStateRank("ready");
/** Replacement causes that depend on the old task's node, and end when it is eligible again. */
const NODE_CAUSES: readonly (TaskDecisionSource | undefined)[] = [
  "node-down",
  "drain",
  "constraint",
  "resources",
];

/**
 * Replaces each slot's other tasks with its successor. With start-first order, the old task stops
 * once the new task is available and its revision's trial is over. With stop-first order, the old
 * task stops once the new task is prepared, and the new task starts afterwards.
 */
export function planTaskHandover(draft: ServiceDraft): void {
  for (const [, slot] of draft.openSlots()) {
    if (slot.length === 1) {
      handOver(draft, slot);
      continue;
    }
    for (const run of splitByJobRun(slot)) {
      const [later = [], earlier = []] = chooseRoles(draft, run).replicas;
      handOver(draft, draft.view.update.isPaused ? later : [...later, ...earlier]);
      if (earlier.length > 0) handOver(draft, listWanted(draft, earlier));
    }
  }
}

function handOver(draft: ServiceDraft, chain: SlotTaskList): void {
  const [candidate, ...older] = chain.filter(shouldTaskRun);
  if (candidate === undefined || isTaskTerminal(candidate)) return;
  let newest = holdBack(draft, candidate);
  const healthy = findWorkingTask(draft, older);
  // If an outdated task's node is eligible again, drop its replacement to respect the surge limit.
  const isSurplus = (): boolean =>
    draft.view.update.kind === "budget" &&
    NODE_CAUSES.includes(newest.reason?.by) &&
    !isTaskReady(newest) &&
    chooseRoles(draft, chain).replicas.length === 1;
  if (
    healthy !== undefined &&
    (draft.isCurrent(healthy) || isSurplus()) &&
    !(isTaskReady(newest) && draft.isCurrent(newest)) &&
    newest.reason?.by !== "rebalance"
  ) {
    cancelReplacement(draft, newest, healthy);
    // If two nodes have returned, the slot still has an extra task, which could exceed `maxSurge`.
    const staying = older.filter((task) => draft.getFitness(task).kind === "good");
    return handOver(draft, staying);
  }
  for (const task of older) {
    if (shouldStopOlderTask(draft, task, newest) && !isPostponed(draft, task, newest))
      draft.stop(task, {
        by: newest.reason?.by ?? "restart",
        message: explain("replaced-by", { task: newest.id }),
        yieldsSlot: true,
      });
    // The newest task may have been placed beside this one.
    newest = draft.task(newest) ?? newest;
  }
  if (newest.desiredState === "ready") release(draft, newest);
}

/**
 * Returns whether to defer stopping a task on a lost node. Starting replacements has priority,
 * since the node is unreachable anyway.
 */
function isPostponed(draft: ServiceDraft, task: TaskRow, newest: TaskRow): boolean {
  const latest = getDelayEnd(newest.createdAt, MAX_LOST_TASK_SHUTDOWN_DELAY_MS, draft.context.now);
  if (
    !draft.planState.isBusyRecovering ||
    !isRunning(newest) ||
    latest <= draft.context.now ||
    draft.getFitness(task).kind !== "lost"
  )
    return false;
  draft.scheduleReplan(latest);
  return true;
}

/**
 * Returns whether an older task should stop, because the newest task is ready or needs its
 * resources.
 */
function shouldStopOlderTask(draft: ServiceDraft, task: TaskRow, newest: TaskRow): boolean {
  const { status, desiredState, nodeId } = newest;
  const fitness = draft.getFitness(task).kind;
  const hasTakenOver = (): boolean =>
    fitness === "lost"
      ? isTaskReady(newest)
      : checkAvailable(draft, newest) && !isBaseline(draft, task);
  if (fitness === "moving" && status.state === "pending")
    return !outlastsDrain(draft, task) || excludesSuccessor(draft, task, newest);
  // If the service has an update budget, only the update logic may stop a task early, because it
  // must account for the budget.
  if (draft.view.update.kind === "budget") return hasTakenOver();
  // If the new task is waiting for addresses, stop the older task to free them.
  if (lacksAddresses(newest)) return task.networks.length > 0;
  if (status.state === "new") return false;
  if (status.state !== "pending")
    return desiredState === "ready" ? getTaskStateRank(status.state) >= PREPARED : hasTakenOver();
  // The new task is not scheduled yet. If the older task's node is down, keep the older task,
  // because its node may recover before the new task is scheduled.
  if (fitness === "lost" || isPendingTaskBlocked(draft, newest)) return false;
  const host = draft.planState.nodeLoads.host(task.nodeId);
  if (host === undefined || (nodeId !== "" && nodeId !== task.nodeId)) return false;
  if (!fitsWithout(draft, task, newest, [host])) return false;
  if (!canWaitBeside(draft, newest, task)) return true;
  // The placement can still fail, for example if the new task's data is on another node.
  placeBesidePredecessor(draft, newest, task);
  return lacksAddresses(draft.task(newest) ?? newest) && task.networks.length > 0;
}

function lacksAddresses({ reason }: TaskRow): boolean {
  return reason?.excluded?.["addresses"] !== undefined;
}

/** Reports whether a task can be prepared while its predecessor holds the node's resources. */
function canWaitBeside({ service }: ServiceDraft, task: TaskRow, predecessor: TaskRow): boolean {
  if (service.spec.Owner?.FrontEnd === "kubernetes") return false;
  return getDriverCapability(task) === "containers" && predecessor.genericResources.length === 0;
}

/** Reports whether a task keeps its pending successor from running on other nodes. */
function excludesSuccessor(draft: ServiceDraft, task: TaskRow, successor: TaskRow): boolean {
  const excluded = successor.reason?.excluded ?? {};
  if ("addresses" in excluded) return task.networks.length > 0;
  if (!("affinity" in excluded || "exclusive-volume" in excluded)) return false;
  return fitsWithout(draft, task, successor, [...draft.planState.nodeLoads.hosts()]);
}

/** Reports whether one of `hosts` could run the successor if `task` had ended. */
function fitsWithout(
  { planState }: ServiceDraft,
  task: TaskRow,
  successor: TaskRow,
  hosts: readonly SchedulerNodeInfo[],
): boolean {
  planState.putTask(task.id, undefined);
  const needs = getTaskRequirements(successor, planState);
  const fits = hosts.some((host) => findFailingFilter(host, needs) === undefined);
  planState.putTask(task.id, task);
  return fits;
}

/** Reports whether two tasks of a slot are on a node that may lack the ports or room for both. */
function sharesPlace(draft: ServiceDraft, task: TaskRow, other: TaskRow): boolean {
  const host = draft.planState.nodeLoads.host(task.nodeId);
  if (host === undefined || other.nodeId !== task.nodeId) return false;
  return !isWithinCapacity(host) || task.ports.some(({ PublishMode }) => PublishMode === "host");
}

/** Lets a prepared task start once its restart delay is over and no other task blocks it. */
function release(draft: ServiceDraft, task: TaskRow): void {
  if (isBlocked(draft, task)) return;
  const startAt = getRestartDelayEnd(task, draft.context.now);
  if (startAt <= draft.context.now)
    draft.put({ ...task, desiredState: task.jobIteration === undefined ? "running" : "complete" });
  else draft.scheduleReplan(startAt);
}

/**
 * Enforces the stop-first order for a task that has not started, regardless of which planning step
 * created it. While another task in the slot may be running, the task's desired state is lowered to
 * `ready`. Returns the task's resulting row.
 */
function holdBack(draft: ServiceDraft, task: TaskRow): TaskRow {
  if (
    task.desiredState === "ready" ||
    getTaskStateRank(task.status.state) > PREPARED ||
    !isStopFirst(draft, task)
  )
    return task;
  if (!isBlocked(draft, task)) return task;
  const held: TaskRow = { ...task, desiredState: "ready" };
  draft.put(held);
  return held;
}

function isStopFirst({ view, service }: ServiceDraft, task: TaskRow): boolean {
  const strategy = task.reason?.by === "rollback" ? view.rollback : view.update;
  // If the service has an update budget, stop-first applies only to a global service whose
  // `maxSurge` is 0. See also identity.ts.
  if (strategy.kind === "budget") return task.slot === 0 && strategy.maxSurge === 0;
  // A user who chose start-first may not know that the image has a volume, which both would write.
  const keepsAnonymousVolume = listSlotStorageTemplates(service, task).some(
    ({ kind }) => kind === "anonymous",
  );
  return strategy.order !== "start-first" || keepsAnonymousVolume;
}

/** Reports whether a task must wait for another task in its slot to stop. */
function isBlocked(draft: ServiceDraft, task: TaskRow): boolean {
  if (draft.view.update.kind === "budget" && !isStopFirst(draft, task)) return false;
  for (const other of draft.slot(getSlotKey(task))) {
    if (other.id === task.id || isTaskTerminal(other)) continue;
    if (draft.view.update.kind === "budget" && shouldTaskRun(other)) continue;
    const isSuccessor = hasRevisionSizes(draft) && compareRevisions(draft, other, task) > 0;
    if (isSuccessor && !isStopFirst(draft, task) && !isStopFirst(draft, other)) continue;
    const mayOverlap = !isStopFirst(draft, task) && !sharesPlace(draft, task, other);
    // Two active runs of a job do not block each other, because the overlap policy allowed both.
    if (shouldTaskRun(other) ? other.jobIteration !== task.jobIteration : mayOverlap) continue;
    // Do not wait for a task on a lost node, because that would block failover. Slots with local
    // data never fail over; see volumes.ts.
    if (other.nodeId !== task.nodeId && draft.getFitness(other).kind === "lost") continue;
    if (mayBeRunning(other)) return true;
  }
  return false;
}
