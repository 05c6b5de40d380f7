import {
  type Explanation,
  explain,
  joinExplanations,
  quote,
  readError,
} from "../../../model/index.ts";
import {
  getTaskView,
  hasLocalData,
  isTaskReady,
  type TaskRow,
  type TaskState,
} from "../../../model/workload/index.ts";
import { checkAvailable } from "./availability.ts";
import type { ServiceDraft } from "./draft.ts";
import { isEvicted } from "./eviction.ts";
import { holdsSlotIdentity, isBlockedByLowerOrdinal, isSlotOccupied } from "./identity.ts";
import { getJobBackoffMs } from "./job-failures.ts";
import { FAILOVER_RECHECK_DELAY_MS } from "./limits.ts";
import { addTask } from "./new-task.ts";
import type { TaskPlacementStatus } from "./placement/placement-checker.ts";
import { getJobSchedule } from "./placement/schedule.ts";
import { checkReach, isWorking } from "./reach.ts";
import {
  buildRestartHistory,
  getRestartDelayEnd,
  getRestartDelayMs,
  isRestartAllowed,
} from "./restart-policy.ts";
import { getSlotKey, type SlotKey, type SlotTaskList } from "./service-tasks.ts";
import { chooseRoles, compareRevisions, findWorkingTask } from "./slots.ts";
import { isRunning, isTaskTerminal, shouldTaskRun } from "./states.ts";
import { hasRevisionSizes, isRollingOut, staysInRevision } from "./updates/revision-sizes.ts";

/**
 * Replaces tasks that have ended or cannot stay on their node, as far as the restart policy allows.
 * Without `replacesEnded`, the tasks that have ended wait for a later plan.
 */
export function planRestarts(draft: ServiceDraft, replacesEnded = true): void {
  for (const [key, slot] of draft.openSlots()) {
    if (slot.length > 1) resolveVacancies(draft, key);
    else if (slot.every((task) => !isTaskTerminal(task) && draft.getFitness(task).kind === "good"))
      continue;
    for (const chain of splitByReplica(draft, draft.slot(key))) {
      const [newest, ...older] = listWanted(draft, chain);
      if (newest === undefined || stopRedundantJobTasks(draft, chain)) continue;
      for (const task of older)
        if (isTaskTerminal(task))
          draft.stop(task, { by: "restart", message: explain("followed"), yieldsSlot: true });
      if (isTaskTerminal(newest)) {
        if (replacesEnded) replaceEndedTask(draft, newest);
      }
      // A global task cannot move to another node, and a sidecar moves only after its owner.
      else if (newest.slot !== 0 && newest.networkTaskId === undefined)
        relocateTask(draft, newest, older);
    }
  }
}

/** Splits a slot's tasks into the sequences that each need a task of their own. */
export function splitByReplica(draft: ServiceDraft, slot: SlotTaskList): readonly SlotTaskList[] {
  if (draft.view.isJob || slot.length < 2) return splitByJobRun(slot);
  const { replicas } = chooseRoles(draft, slot);
  return canTakeOver(draft, replicas[0] ?? []) ? [replicas.flat()] : replicas;
}

/** Returns the draft's rows of those tasks that no step of this plan has stopped. */
export function listWanted(draft: ServiceDraft, tasks: SlotTaskList): SlotTaskList {
  return tasks.map((task) => draft.task(task) ?? task).filter(shouldTaskRun);
}

function canTakeOver(draft: ServiceDraft, tasks: SlotTaskList): boolean {
  return !draft.view.update.isPaused && tasks.some((task) => checkAvailable(draft, task));
}

/** Replaces the stopped tasks that share their slot with another task, or leaves the slot to it. */
function resolveVacancies(draft: ServiceDraft, key: SlotKey): void {
  for (const task of chooseRoles(draft, draft.slot(key)).vacancies) {
    const { replicas, vacancies } = chooseRoles(draft, draft.slot(key));
    const wanted = replicas.flat();
    const others = [...wanted, ...vacancies.filter(({ id }) => id !== task.id)];
    if (replicas.length < 2 && isMissingReplica(draft, task, others))
      addTask(draft, {
        slot: task.slot,
        nodeId: task.slot === 0 ? task.nodeId : "",
        desiredState: "running",
        replaces: task,
        by: "restart",
        message: explain("follows", { task: task.id }),
      });
    else if (
      wanted.some((other) => other.createIndex > 0 && draft.getFitness(other).kind === "good")
    )
      draft.releaseSlot(task);
  }
}

/**
 * Releases the slots of evicted tasks that got no replacement, for example after a scale-down.
 * Otherwise, filling such a slot later could start a revision that a finished rollout has replaced.
 */
export function releaseUnfilledSlots(draft: ServiceDraft): void {
  if (!hasRevisionSizes(draft) || isRollingOut(draft)) return;
  for (const [, slot] of draft.openSlots()) {
    if (slot.some(shouldTaskRun)) continue;
    for (const task of chooseRoles(draft, slot).vacancies.filter(isEvicted))
      draft.releaseSlot(task);
  }
}

/** Reports whether an evicted task's revision still needs a replica beside the slot's other one. */
function isMissingReplica(draft: ServiceDraft, task: TaskRow, others: SlotTaskList): boolean {
  if (!isEvicted(task) || !hasRevisionSizes(draft) || !staysInRevision(draft, task)) return false;
  if (others.length === 0 || canTakeOver(draft, others)) return false;
  const orders = others.map((other) => compareRevisions(draft, task, other));
  // A rollout that is not paused adds the successor again by itself.
  return orders.every((order) => order < 0 || (order > 0 && draft.view.update.isPaused));
}

/**
 * Splits a slot's tasks into sequences in which each task replaced the previous one, ordered newest
 * first. Each job run has its own sequence.
 */
export function splitByJobRun(slot: SlotTaskList): readonly SlotTaskList[] {
  const [first] = slot;
  if (first === undefined) return [];
  if (
    first.jobIteration === undefined ||
    slot.every(({ jobIteration }) => jobIteration === first.jobIteration)
  )
    return [slot];
  const runs = [...new Set(slot.map(({ jobIteration }) => jobIteration))];
  return runs.map((run) => slot.filter(({ jobIteration }) => jobIteration === run));
}

/**
 * Stops the other tasks of a job's run in a slot once one has completed, whether they precede or
 * replace it. Returns whether one has completed.
 */
function stopRedundantJobTasks(draft: ServiceDraft, run: SlotTaskList): boolean {
  const completed = run.find(isCompletedJobTask);
  if (completed === undefined) return false;
  for (const task of listWanted(draft, run))
    if (!isCompletedJobTask(task))
      draft.stop(task, { by: "restart", message: explain("replaced-by", { task: completed.id }) });
  return true;
}

/** Reports whether a task counts as a completion of its job. A removed task does not. */
function isCompletedJobTask({ jobIteration, status, desiredState }: TaskRow): boolean {
  return jobIteration !== undefined && status.state === "complete" && desiredState !== "remove";
}

const END_STATES: Readonly<Partial<Record<TaskState, Explanation>>> = {
  complete: explain("ended-complete"),
  shutdown: explain("ended-shutdown"),
  failed: explain("ended-failed"),
  rejected: explain("ended-rejected"),
  orphaned: explain("ended-orphaned"),
};

function describeEnd({ status }: TaskRow): Explanation {
  const { state } = status;
  const reason = readError(status);
  const what = END_STATES[state] ?? quote(state);
  if (reason === undefined) return what;
  if (state === "failed" || state === "rejected") return explain(`ended-${state}-with`, { reason });
  return explain("because", { what, reason });
}

function replaceEndedTask(draft: ServiceDraft, task: TaskRow): void {
  const { now } = draft.context;
  // The task failed while it was being prepared for a delayed start. Do not replace it until the
  // delay has passed.
  const delayEnd = getRestartDelayEnd(task, now);
  if (task.desiredState === "ready" && delayEnd > now) return draft.scheduleReplan(delayEnd);
  const ended = describeEnd(task);
  // A task that should run was shut down only if a restore has undone the request to stop it.
  if (task.status.state !== "shutdown" && !isRestartAllowed(task, now))
    return draft.stop(task, {
      by: "policy",
      message: joinExplanations([ended, explain("no-restart")]),
    });
  if (isBlockedByLowerOrdinal(draft, task.slot)) return;
  if (isSlotOccupied(draft, draft.slot(getSlotKey(task)))) return;
  const delayMs = getReplacementDelayMs(draft, task);
  draft.stop(task, { by: "restart", message: ended });
  addTask(draft, {
    slot: task.slot,
    nodeId: task.slot === 0 ? task.nodeId : "",
    desiredState: "ready",
    notBefore: delayMs > 0 ? now + delayMs : undefined,
    replaces: task,
    restarts: staysInRevision(draft, task)
      ? buildRestartHistory(task, draft.service, now)
      : undefined,
    by: "restart",
    message: explain("follows-ended", { task: task.id, reason: ended }),
  });
}

/**
 * Returns the delay before the replacement of an ended task starts. Without a configured delay, a
 * scheduled job backs off however long its attempts run, but never past its next due time.
 */
function getReplacementDelayMs(draft: ServiceDraft, task: TaskRow): number {
  const { mode, isJob } = draft.view;
  // A job that backs off has already waited before this call.
  if (mode.kind === "replicated-job" && mode.backsOff) return 0;
  const schedule = getJobSchedule(draft.service);
  const hasFixedDelay = getTaskView(task.spec).restart.replacement.delayMs !== undefined;
  if (!isJob || !schedule.scheduled || hasFixedDelay) return getRestartDelayMs(task);
  // The first attempt after an edit does not wait.
  if (!draft.isCurrent(task)) return 0;
  const { now } = draft.context;
  const dueAt = draft.context.nextRun(schedule, now) ?? Number.POSITIVE_INFINITY;
  return Math.min(getJobBackoffMs((task.restarts?.count ?? 0) + 1), dueAt - now);
}

/**
 * Replaces a task that must leave its node. No restart delay applies, because the task did not
 * fail. The old task is not stopped until the new one is running. This lets the old task continue
 * if its node returns, and respects start-first order.
 */
function relocateTask(draft: ServiceDraft, task: TaskRow, predecessors: SlotTaskList): void {
  const fitness = draft.getFitness(task);
  if (fitness.kind === "good") return;
  // The replica needs no further task if a predecessor can stay on its node again.
  const predecessor = findWorkingTask(draft, [task, ...predecessors]);
  if (predecessor !== undefined) {
    // A task that already serves traffic completes its handover first, and is relocated afterwards.
    const isServing = fitness.kind === "moving" && isTaskReady(task);
    if (!isServing) cancelReplacement(draft, task, predecessor);
    return;
  }
  // The task may still be running, so its slot waits until the node returns or is removed.
  if (fitness.kind === "lost" && holdsSlotIdentity(draft, task)) return;
  const { by, message } = getRelocationCause(fitness);
  // A task with local volumes cannot run elsewhere, so it is left running in case its node returns.
  const awaitsNode =
    fitness.kind === "lost" &&
    draft.findNode(task.nodeId) !== undefined &&
    hasLocalData(draft.service, task);
  const mayStillWork =
    fitness.kind === "lost"
      ? !awaitsNode && fitness.machineAnswers === true
      : outlastsDrain(draft, task);
  if (mayStillWork && isWorking(task) && checkReach(draft) !== undefined) return;
  // The scheduler only relocates tasks that have not started, so the restart policy does not apply
  // to those moves.
  if (
    by !== "scheduler" &&
    !outlastsDrain(draft, task) &&
    !isRestartAllowed(task, draft.context.now)
  ) {
    // If the node returns, it continues or restarts the containers of such a task by itself. A job
    // must reach a result, but stopping a replica that nothing replaces only prolongs the outage.
    const isRunningReplica = isRunning(task) && task.jobIteration === undefined;
    const resumesInPlace =
      fitness.kind === "lost" &&
      !fitness.gone &&
      (isRunningReplica || getTaskView(task.spec).restart.kind === "in-place");
    if (!awaitsNode && !resumesInPlace)
      draft.stop(task, {
        by: "policy",
        message: joinExplanations([message, explain("no-restart")]),
      });
    return;
  }
  const { identity, update } = draft.view;
  // A slot with a stable identity gets a new task only after the old task has ended.
  if (identity !== "none") return draft.stop(task, { by, message });
  if (fitness.kind === "lost" && !draft.planState.canRecover)
    return draft.scheduleReplan(draft.context.now + FAILOVER_RECHECK_DELAY_MS);
  if (!isRunning(task) || (fitness.kind === "lost" && fitness.gone && !awaitsNode))
    draft.stop(task, { by, message });
  const startFirst = update.kind === "budget" || update.order === "start-first";
  addTask(draft, {
    slot: task.slot,
    desiredState: fitness.kind === "lost" || startFirst ? "running" : "ready",
    replaces: task,
    restarts: staysInRevision(draft, task) ? task.restarts : undefined,
    by,
    message: explain("follows-moved", { task: task.id, reason: message }),
  });
}

/** Stops a replacement task, and leaves the slot to its running predecessor. */
export function cancelReplacement(draft: ServiceDraft, task: TaskRow, predecessor: TaskRow): void {
  draft.stop(task, {
    by: "restart",
    message: explain("still-works", { task: predecessor.id }),
    remove: !isRunning(task),
    yieldsSlot: true,
  });
}

/**
 * Reports whether a task runs until it has a successor although its node is drained or no longer
 * meets a constraint. Swarm stops its tasks in any case, a standalone pod gets no successor, and a
 * task with an identity must end first.
 */
export function outlastsDrain(draft: ServiceDraft, task: TaskRow): boolean {
  const { spec, job } = draft.service;
  const node = draft.findNode(task.nodeId);
  if (spec.Owner === undefined || spec.Owner.Kind === "Pod") return false;
  if (job !== undefined || draft.view.identity !== "none" || !isRunning(task)) return false;
  const fitness = draft.getFitness(task);
  if (fitness.kind !== "moving" || node?.status.state === "disconnected") return false;
  return fitness.by === "drain" || fitness.by === "constraint";
}

export function getRelocationCause(
  fitness: Exclude<TaskPlacementStatus, { readonly kind: "good" }>,
): Pick<TaskPlacementStatus & { readonly kind: "moving" }, "by" | "message"> {
  if (fitness.kind === "moving") return fitness;
  return {
    by: "node-down",
    message:
      fitness.message ??
      (fitness.gone ? explain("assigned-node-left") : explain("assigned-node-down")),
  };
}
