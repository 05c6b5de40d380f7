import { explain } from "../../../model/index.ts";
import type { TaskRow } from "../../../model/workload/index.ts";
import type { ServiceDraft } from "./draft.ts";
import { isEvicted } from "./eviction.ts";
import { planGlobalService, stopDisplacedTasks } from "./global.ts";
import { planTaskHandover } from "./handover.ts";
import { holdsSlotIdentity, stopTasksInSlots } from "./identity.ts";
import { enforceFailureLimit, getFailureLimit, mayStartJobTasks } from "./job-failures.ts";
import { listRecordedRuns, listRunRecords } from "./job-history.ts";
import { listOpenRuns } from "./job-runs.ts";
import { enforceRunTimeout } from "./job-timeout.ts";
import { listRunResults, planJob } from "./jobs.ts";
import { planEndpoint } from "./network/endpoint.ts";
import { replaceOrphanedSidecars } from "./network/shared-network.ts";
import { placeTasks } from "./placement/place.ts";
import { planRebalancing } from "./placement/rebalance.ts";
import { getJobSchedule, planScheduledJobRun } from "./placement/schedule.ts";
import { dropSupersededTasks } from "./replace-task.ts";
import { planReplicas } from "./replicated.ts";
import { planRestarts, releaseUnfilledSlots } from "./restart.ts";
import { listResumableTasks } from "./resume.ts";
import type { SlotTaskList } from "./service-tasks.ts";
import { chooseRoles } from "./slots.ts";
import {
  getTaskStateRank,
  hasSlotExhaustedRestarts,
  isTaskLive,
  isTaskTerminal,
  shouldTaskRun,
} from "./states.ts";
import { holdUnsafeUpdate } from "./stop-check.ts";
import { planRevisionHealth } from "./updates/revision-health.ts";
import { hasRevisionSizes, staysInRevision } from "./updates/revision-sizes.ts";
import { planSurgeRollingUpdate, stopTasksForRecreate } from "./updates/surge-update.ts";
import { holdUpdateWithoutRoom, planUpdate } from "./updates/update.ts";
import { getCurrentStrategy } from "./updates/update-config.ts";
import { recordSearchedPaths } from "./volumes/resolver/search.ts";
import { storeSlotRecords } from "./volumes/resolver/store.ts";
import { recordImageVolumes, recordVolumes } from "./volumes/volume-records.ts";
import { adoptTaskVolumes } from "./volumes/volume-takeover.ts";

/** Hard limit on tasks retained per slot, because every server holds each row in memory. */
const MAX_TASK_HISTORY = 1_000;
/**
 * Time after which the tasks of a down node are orphaned and their resources released. Matches
 * Swarm.
 */
const TASK_ORPHAN_TIMEOUT_MS = 24 * 3_600_000;

const ASSIGNED = getTaskStateRank("assigned");

/**
 * Reconciles one service's tasks with its spec, as far as is currently possible. Yields between
 * units of work.
 */
export function* planService(draft: ServiceDraft): Generator<void, void> {
  const { isJob, isSuspended } = draft.view;
  // List the job runs before this plan changes them. If the service's compare-and-swap fails, the
  // stored runs still need their finished tasks.
  const openRuns = listOpenRuns(draft.service.job);
  recordImageVolumes(draft);
  adoptTaskVolumes(draft);
  yield* recordVolumes(draft);
  yield* storeSlotRecords(draft);
  planEndpoint(draft);
  if (draft.view.holdsReleasedTask) return yield* planReleasedTask(draft);
  holdUpdateWithoutRoom(draft);
  holdUnsafeUpdate(draft);
  if (isSuspended)
    stopTasksInSlots(draft, draft.slots(), { by: "scale", message: explain("service-suspended") });
  else if (isJob || !stopTasksForRecreate(draft)) {
    if (isJob) planJobTasks(draft);
    else planServiceTasks(draft);
    yield;
    yield* placeTasks(draft);
    planTaskHandover(draft);
  }
  planRevisionHealth(draft);
  recordSearchedPaths(draft);
  reapTasks(draft, openRuns);
}

/** Runs a task that its controller has released, until it must leave its node. */
function* planReleasedTask(draft: ServiceDraft): Generator<void, void> {
  stopDisplacedTasks(draft);
  yield* placeTasks(draft);
  planTaskHandover(draft);
}

function planJobTasks(draft: ServiceDraft): void {
  if (getJobSchedule(draft.service).scheduled) enforceRunTimeout(draft);
  planScheduledJobRun(draft);
  if (enforceFailureLimit(draft)) return;
  replaceOrphanedSidecars(draft);
  const mayStart = mayStartJobTasks(draft);
  planRestarts(draft, mayStart);
  planJob(draft, mayStart);
}

function planServiceTasks(draft: ServiceDraft): void {
  const { mode } = draft.view;
  dropSupersededTasks(draft);
  replaceOrphanedSidecars(draft);
  planRestarts(draft);
  if (mode.kind === "replicated") planReplicas(draft, mode.replicas);
  else planGlobalService(draft);
  if (draft.isUpdateBlocked) return;
  const strategy = getCurrentStrategy(draft.service);
  if (strategy.kind === "budget") planSurgeRollingUpdate(draft, strategy);
  else planUpdate(draft, strategy);
  releaseUnfilledSlots(draft);
  planRebalancing(draft);
}

/**
 * Deletes finished tasks that are marked for removal, and the oldest tasks beyond the history
 * limit. Keeps the results of a job's `openRuns`, and the record of a schedule's recent runs.
 */
function reapTasks(draft: ServiceDraft, openRuns: readonly number[]): void {
  const { now } = draft.context;
  const limit = historyLimit(draft);
  const iteration = draft.service.job?.iteration;
  // Retain all tasks of the job's current run in two cases: the job has an owner, which reports the
  // status of the tasks, or the job has a failure limit, which requires counting the failed tasks.
  const keepsRun =
    draft.service.spec.Owner !== undefined || getFailureLimit(draft.view) !== undefined;
  const isRefused = draft.context.quotaWaits?.wasRefused(draft.service.id) === true;
  const records = findRunRecords(draft, limit);
  for (const [, slot] of draft.openSlots()) {
    // If a slot has exhausted its restarts, keep its last task, which records why the slot stopped.
    const last = hasSlotExhaustedRestarts(slot)
      ? slot.find(({ desiredState }) => desiredState !== "remove")
      : undefined;
    const results = listRunResults(slot, openRuns);
    const resumable = listResumableTasks(slot);
    const hasNewTask = slot.some(({ modifyIndex }) => modifyIndex === 0);
    // A full store admits a replacement only if the slot has one task, so delete its history.
    const needsRoom = isRefused && hasNewTask;
    const predecessor = slot.find(({ modifyIndex }) => modifyIndex !== 0);
    // A slot's active tasks count toward the history limit. This does not apply to jobs, which have
    // one task per run.
    let retained = iteration === undefined ? slot.filter(isTaskLive).length : 0;
    for (const task of slot) {
      const isOfRun = iteration !== undefined && task.jobIteration === iteration;
      if ((isOfRun && task.status.state === "complete") || task === last) continue;
      if (resumable.includes(task)) continue;
      if (shouldTaskRun(task) && !(isTaskTerminal(task) && task.jobIteration !== iteration))
        continue;
      if (!isFinal(draft, task, now) || holdsEarlierRevision(draft, task, slot)) continue;
      retained += 1;
      if (results.includes(task) || (records?.has(task) && !needsRoom)) continue;
      if (
        (needsRoom && !isOfRun && task !== predecessor) ||
        task.desiredState === "remove" ||
        hidesSuccessor(draft, task, slot) ||
        getTaskStateRank(task.status.state) < ASSIGNED ||
        retained > (isOfRun && keepsRun ? MAX_TASK_HISTORY : limit)
      )
        draft.delete(task);
    }
  }
}

/** Returns the tasks that record the recent runs of a scheduled job. */
function findRunRecords(draft: ServiceDraft, limit: number): ReadonlySet<TaskRow> | undefined {
  if (!draft.view.isJob || !getJobSchedule(draft.service).scheduled) return undefined;
  const tasks = draft.slots().flatMap(([, slot]) => slot);
  return listRunRecords(listRecordedRuns(draft.service, tasks), limit);
}

/** Reports whether a stopped or drained slot will return to the earlier revision of this task. */
function holdsEarlierRevision(draft: ServiceDraft, task: TaskRow, slot: SlotTaskList): boolean {
  if (task.holdsSlot === false || draft.isCurrent(task) || isEvicted(task)) return false;
  if (!hasRevisionSizes(draft) || !staysInRevision(draft, task)) return false;
  if (task.slot === 0 && draft.findNode(task.nodeId) === undefined) return false;
  return chooseRoles(draft, slot).vacancies[0] === task;
}

/**
 * Reports whether a task of an earlier revision was created after the task that took over from it.
 * Readers take the newest task of a slot for its replica, so such a task is not kept as history.
 */
function hidesSuccessor(draft: ServiceDraft, task: TaskRow, slot: SlotTaskList): boolean {
  const wanted = slot.filter(shouldTaskRun);
  const isSuccessor = (other: TaskRow): boolean =>
    other.specIndex > task.specIndex && slot.indexOf(other) > slot.indexOf(task);
  return hasRevisionSizes(draft) && wanted.length > 0 && wanted.every(isSuccessor);
}

/**
 * Returns the maximum number of tasks per slot. With `maxAttempts`, all attempts are retained for
 * inspection. A negative limit retains up to `MAX_TASK_HISTORY`.
 */
function historyLimit({ context: { taskHistory }, view }: ServiceDraft): number {
  const { maxAttempts } = view.task.restart.replacement;
  const limit = maxAttempts > 0 ? maxAttempts + 1 : taskHistory;
  return limit < 0 ? MAX_TASK_HISTORY : Math.min(limit, MAX_TASK_HISTORY);
}

/**
 * Returns whether a stopping task will report no further status: it has ended, was never assigned,
 * or its node is permanently gone.
 */
function isFinal(draft: ServiceDraft, task: TaskRow, now: number): boolean {
  if (isTaskTerminal(task) || getTaskStateRank(task.status.state) < ASSIGNED) return true;
  if (holdsSlotIdentity(draft, task)) return false;
  const state = draft.getFitness(task);
  if (state.kind !== "lost") return false;
  const orphanAt = (task.reason?.at ?? now) + TASK_ORPHAN_TIMEOUT_MS;
  if (!state.gone && orphanAt > now) draft.scheduleReplan(orphanAt);
  return state.gone || orphanAt <= now;
}
