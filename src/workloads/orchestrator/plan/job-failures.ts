import { getBackoffMs } from "../../../lib/util/async/backoff.ts";
import { getDelayEnd } from "../../../lib/util/wall-time.ts";
import { explain, findPart, readMessage } from "../../../model/index.ts";
import type { ServiceView, TaskRow } from "../../../model/workload/index.ts";
import type { ServiceDraft } from "./draft.ts";
import type { SlotTaskList } from "./service-tasks.ts";
import { shouldTaskRun } from "./states.ts";

/** Bounds of the delay after a failure in a job that backs off. They are those of Kubernetes. */
const MIN_JOB_BACKOFF_MS = 10_000;
const MAX_JOB_BACKOFF_MS = 600_000;

/** Ends a job's run once it has exceeded its failure limit. Returns whether the run has failed. */
export function enforceFailureLimit(draft: ServiceDraft): boolean {
  const { job } = draft.service;
  const limit = getFailureLimit(draft.view);
  if (job === undefined || (limit === undefined && job.failedAt === undefined)) return false;
  const slots = draft
    .slots()
    .map(([, slot]) => slot.filter(({ jobIteration }) => jobIteration === job.iteration));
  if (job.failedAt === undefined) {
    const failures = slots.reduce((sum, slot) => sum + countFailures(slot), 0);
    // Earlier releases replaced deleted pods without counting them. An upgrade must not fail a job.
    const isNewFailure = slots.some(([newest]) => newest !== undefined && hasJobTaskFailed(newest));
    const deletions = isNewFailure ? slots.flat().filter(wasDeletedUnfinished).length : 0;
    if (failures + deletions <= (limit ?? 0)) return false;
    draft.changeService({ job: { ...job, failedAt: draft.context.now } });
  }
  for (const task of slots.flat())
    if (shouldTaskRun(task) && task.status.state !== "complete")
      draft.stop(task, { by: "policy", message: explain("job-failed-often") });
  return true;
}

/**
 * Reports whether a job may create tasks now. It may not while it backs off after a failure, or
 * once a task has emptied its work queue.
 */
export function mayStartJobTasks(draft: ServiceDraft): boolean {
  const { mode } = draft.view;
  if (mode.kind !== "replicated-job" || !(mode.backsOff || mode.isWorkQueue)) return true;
  const tasks = draft
    .slots()
    .flatMap(([, slot]) => slot)
    .filter(({ jobIteration }) => jobIteration === draft.service.job?.iteration);
  const successes = tasks.filter(({ status }) => status.state === "complete");
  if (mode.isWorkQueue && successes.length > 0) return false;
  const succeededAt = getLatestEnd(successes);
  const failures = tasks.filter((task) => hasFailed(task) && task.status.at > succeededAt);
  if (!mode.backsOff || failures.length === 0) return true;
  const { now } = draft.context;
  const delayMs = getJobBackoffMs(failures.length);
  const end = getDelayEnd(getLatestEnd(failures), delayMs, now);
  if (end > now) draft.scheduleReplan(end);
  return end <= now;
}

/** Returns the delay that follows a job's consecutive failures. */
export function getJobBackoffMs(failures: number): number {
  return getBackoffMs(failures - 1, MIN_JOB_BACKOFF_MS, MAX_JOB_BACKOFF_MS);
}

function getLatestEnd(tasks: readonly TaskRow[]): number {
  return tasks.reduce((latest, { status }) => Math.max(latest, status.at), 0);
}

/** Reports whether a task counts as a failure of its job. */
export function hasJobTaskFailed(task: TaskRow): boolean {
  return hasFailed(task) || wasDeletedUnfinished(task);
}

function wasDeletedUnfinished(task: TaskRow): boolean {
  const isDeleted =
    task.reason !== undefined && findPart(readMessage(task.reason), "evicted") !== undefined;
  return isDeleted && task.status.state !== "complete" && !hasFailed(task);
}

function hasFailed({ status }: TaskRow): boolean {
  return status.state === "failed" || status.state === "rejected";
}

/** Returns how many failures a job's run may have, or `undefined` if there is no limit. */
export function getFailureLimit({ mode }: ServiceView): number | undefined {
  return mode.kind === "replicated-job" ? mode.maxFailures : undefined;
}

/**
 * Returns a slot's failure count: the number of failed tasks, including pruned tasks, plus the
 * number of container restarts.
 */
function countFailures(slot: SlotTaskList): number {
  const failed = slot.filter(hasFailed);
  const tasks = Math.max(failed.length, (failed[0]?.restarts?.count ?? -1) + 1);
  return slot.reduce((sum, task) => sum + countContainerRestarts(task), tasks);
}

export function countContainerRestarts({ status }: TaskRow): number {
  return status.containers?.reduce((sum, { restarts }) => sum + restarts, 0) ?? 0;
}
