import { explain } from "../../../model/index.ts";
import type { TaskRow } from "../../../model/workload/index.ts";
import type { ServiceDraft } from "./draft.ts";
import { listEligibleNodes } from "./global.ts";
import { isSlotOccupied } from "./identity.ts";
import { hasWaitingCompletions, listRunTasks, withEarlierRuns } from "./job-runs.ts";
import { MAX_NEW_TASKS_PER_PLAN } from "./limits.ts";
import { addTask } from "./new-task.ts";
import { needsScheduling } from "./placement/place.ts";
import { getJobSchedule } from "./placement/schedule.ts";
import { getRelocationCause } from "./restart.ts";
import { getRestartDelayEnd } from "./restart-policy.ts";
import type { SlotKey, SlotTaskList } from "./service-tasks.ts";
import { hasSlotExhaustedRestarts, isTaskTerminal, shouldTaskRun } from "./states.ts";

/**
 * Runs a job's tasks to completion, once per run. A new run cancels the previous run's unfinished
 * tasks unless overlap is allowed. Without `mayStart`, no task is created.
 */
export function planJob(draft: ServiceDraft, mayStart: boolean): void {
  const { service } = draft;
  const job = service.job ?? { iteration: 0, startedAt: 0 };
  const { scheduled, overlap } = getJobSchedule(service);
  for (const [, slot] of draft.slots()) {
    for (const task of slot) {
      if (!shouldTaskRun(task) || isTaskTerminal(task)) continue;
      const fitness = draft.getFitness(task);
      if (task.jobIteration !== job.iteration && overlap !== "allow") {
        draft.stop(task, {
          by: "user",
          message: explain("job-new-run", { run: job.iteration }),
          // A schedule lists the canceled run among its recent ones.
          remove: !scheduled,
        });
      } else if (
        task.jobIteration === job.iteration &&
        needsScheduling(task) &&
        !draft.isCurrent(task)
      ) {
        draft.stop(task, {
          by: "update",
          message: explain("job-edited"),
          remove: true,
        });
      } else if (scheduled && isOutdatedRetry(draft, task))
        draft.stop(task, { by: "update", message: explain("retry-outdated"), remove: true });
      else if (task.slot === 0 && fitness.kind === "lost" && fitness.gone)
        draft.stop(task, getRelocationCause(fitness));
    }
  }
  planEarlierRuns(draft, mayStart);
  // A scheduled job first runs when it is due, not when it is created.
  if (!mayStart || (scheduled && job.iteration === 0) || job.completions === 0) return;
  const { mode } = draft.view;
  if (mode.kind === "replicated-job") {
    const workers = mode.isWorkQueue ? mode.maxConcurrent : undefined;
    const completions = workers ?? job.completions ?? mode.completions;
    planCompletions(draft, job.iteration, completions, mode.maxConcurrent ?? completions);
  } else if (!scheduled || !hasFinished(draft, job.iteration)) planGlobalJob(draft, job.iteration);
}

/** Reports whether a task is waiting to retry with a spec that has since been edited. */
function isOutdatedRetry(draft: ServiceDraft, task: TaskRow): boolean {
  const isDelayed = getRestartDelayEnd(task, draft.context.now) > draft.context.now;
  return isDelayed && task.jobIteration === draft.service.job?.iteration && !draft.isCurrent(task);
}

/** Starts the waiting completions of earlier runs, and stops tracking the runs that have none. */
function planEarlierRuns(draft: ServiceDraft, mayStart: boolean): void {
  const { job } = draft.service;
  const { mode, options } = draft.view;
  if (job?.earlierRuns === undefined || mode.kind !== "replicated-job") return;
  const tasks = draft.slots().flatMap(([, slot]) => slot);
  const waiting = job.earlierRuns.filter(
    (run) => options.overlap === "allow" && hasWaitingCompletions(run, tasks),
  );
  if (waiting.length < job.earlierRuns.length)
    draft.changeService({ job: withEarlierRuns(job, waiting) });
  if (!mayStart) return;
  for (const { iteration, completions } of waiting)
    planCompletions(draft, iteration, completions, mode.maxConcurrent ?? completions);
}

function planCompletions(
  draft: ServiceDraft,
  iteration: number,
  completions: number,
  maxConcurrent: number,
): void {
  const started = new Set<SlotKey>();
  let active = 0;
  for (const [key, slot] of draft.slots()) {
    const own = getRunState(slot, iteration);
    const state = own === "none" && isSlotOccupied(draft, slot) ? "active" : own;
    if (state !== "none") started.add(key);
    if (state === "active") active += 1;
  }
  const missing = Math.min(
    completions - started.size,
    maxConcurrent - active,
    MAX_NEW_TASKS_PER_PLAN,
  );
  for (let slot = 1, created = 0; created < missing; slot++) {
    if (started.has(slot)) continue;
    if (!draft.mayFillSlot(slot)) return;
    addTask(draft, {
      slot,
      jobIteration: iteration,
      desiredState: "running",
      by: "scale",
      message: explain("wants-completions", { n: completions }),
    });
    created += 1;
  }
  if (missing === MAX_NEW_TASKS_PER_PLAN) draft.scheduleReplan(draft.context.now);
}

function planGlobalJob(draft: ServiceDraft, iteration: number): void {
  for (const node of listEligibleNodes(draft)) {
    if (isSlotOccupied(draft, draft.slot(node.id))) continue;
    if (getRunState(draft.slot(node.id), iteration) !== "none") continue;
    addTask(draft, {
      slot: 0,
      nodeId: node.id,
      desiredState: "running",
      by: "scale",
      message: explain("job-every-node"),
    });
  }
}

/**
 * Reports whether a job run has finished. A node that becomes eligible after the run has finished
 * gets no task until the next scheduled run.
 */
function hasFinished(draft: ServiceDraft, iteration: number): boolean {
  const states = draft.slots().map(([, slot]) => getRunState(slot, iteration));
  return states.includes("done") && !states.includes("active");
}

/**
 * Returns a slot's completed or permanently failed tasks in the given job runs. If these tasks were
 * deleted, the planner would repeat their work.
 */
export function listRunResults(slot: SlotTaskList, iterations: readonly number[]): SlotTaskList {
  return iterations.flatMap((iteration) => {
    const own = listRunTasks(slot, iteration);
    return own.filter(
      (task, at) => isCompleted(task) || (at === 0 && hasSlotExhaustedRestarts(own)),
    );
  });
}

/** Returns a slot's progress in a run. `done` means completed or permanently failed. */
function getRunState(slot: SlotTaskList, iteration: number): "none" | "active" | "done" {
  const own = listRunTasks(slot, iteration);
  if (own.length === 0) return "none";
  if (own.some(isCompleted) || hasSlotExhaustedRestarts(own)) return "done";
  return own.some(shouldTaskRun) ? "active" : "none";
}

function isCompleted({ status }: TaskRow): boolean {
  return status.state === "complete";
}
