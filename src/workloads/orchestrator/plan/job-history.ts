// Derives the runs of a scheduled job from its tasks, which are their only record.

import { appendToGroup } from "../../../lib/util/collections/maps.ts";
import { type Explanation, findPart, readError, readMessage } from "../../../model/index.ts";
import {
  getServiceView,
  type JobRunResult,
  type ServiceRow,
  type TaskRow,
} from "../../../model/workload/index.ts";
import { hasJobTaskFailed } from "./job-failures.ts";
import { listWaitingRuns } from "./job-runs.ts";
import { getSlotKey, type SlotKey, type SlotTaskList } from "./service-tasks.ts";
import { hasSlotExhaustedRestarts, isTaskTerminal, shouldTaskRun } from "./states.ts";

export interface RecordedRun {
  readonly iteration: number;
  readonly result: JobRunResult;
  readonly startedAt: number;
  /** The run's attempts in each slot, newest first. */
  readonly slots: readonly SlotTaskList[];
}

/** Returns the runs of a scheduled job that still have tasks, and its latest run, newest first. */
export function listRecordedRuns(
  service: ServiceRow,
  tasks: readonly TaskRow[],
): readonly RecordedRun[] {
  const { job, spec } = service;
  if (job === undefined) return [];
  const { mode, isSuspended } = getServiceView(spec);
  const size = mode.kind === "replicated-job" ? mode.completions : 1;
  const byRun = new Map<number, TaskRow[]>(job.iteration > 0 ? [[job.iteration, []]] : []);
  for (const task of tasks)
    if (task.jobIteration !== undefined && task.desiredState !== "remove")
      appendToGroup(byRun, task.jobIteration, task);
  const waiting = isSuspended ? [] : listWaitingRuns(service, tasks);
  const runs = [...byRun].map(([iteration, own]): RecordedRun => {
    const slots = groupAttempts(own);
    const isLatest = iteration === job.iteration;
    const createdAt = own.reduce((first, task) => Math.min(first, task.createdAt), Infinity);
    const run = { iteration, slots, startedAt: isLatest ? job.startedAt : createdAt };
    if (findTimeout(run) !== undefined || (isLatest && job.failedAt !== undefined))
      return { ...run, result: "timed-out" };
    if (waiting.some((one) => one.iteration === iteration)) return { ...run, result: "active" };
    return { ...run, result: judgeSlots(slots, isLatest ? (job.completions ?? size) : size) };
  });
  return runs.sort((a, b) => b.iteration - a.iteration);
}

/** Groups tasks by slot, newest first. A task that a plan has yet to store has the index 0. */
function groupAttempts(tasks: readonly TaskRow[]): readonly SlotTaskList[] {
  const getIndex = (task: TaskRow): number => task.createIndex || Number.MAX_SAFE_INTEGER;
  const slots = new Map<SlotKey, TaskRow[]>();
  for (const task of tasks.toSorted((a, b) => getIndex(b) - getIndex(a)))
    appendToGroup(slots, getSlotKey(task), task);
  return [...slots.values()];
}

function judgeSlots(slots: readonly SlotTaskList[], completions: number): JobRunResult {
  const incomplete = slots.filter(isIncomplete);
  if (incomplete.some((slot) => slot.some(shouldTaskRun))) return "active";
  if (incomplete.some((slot) => hasSlotExhaustedRestarts(slot) || slot.some(hasJobTaskFailed)))
    return "failed";
  return incomplete.length === 0 && slots.length >= completions ? "succeeded" : "canceled";
}

/** Reports whether none of a run's attempts in a slot has completed. */
export function isIncomplete(slot: SlotTaskList): boolean {
  return !slot.some(({ status }) => status.state === "complete");
}

/** Returns the reason with which the planner stopped a run at its time limit, if it did. */
function findTimeout({ slots }: Pick<RecordedRun, "slots">): Explanation | undefined {
  const reasons = slots.flatMap(
    ([last]) => findPart(readMessage(last?.reason), "run-timed-out") ?? [],
  );
  return reasons[0];
}

/** Returns the newest run that has failed or timed out, unless a later one has succeeded. */
export function findUnresolvedFailure(runs: readonly RecordedRun[]): RecordedRun | undefined {
  const decided = runs.find(({ result }) => result !== "active" && result !== "canceled");
  return decided?.result === "succeeded" ? undefined : decided;
}

export interface RunEnd {
  /** The attempt that kept the run from succeeding, or else the one that ended last. */
  readonly task: TaskRow;
  readonly at: number;
  readonly reason: Explanation | undefined;
}

/** Describes how a run has ended. Returns `undefined` if it is active or never had a task. */
export function findRunEnd(run: RecordedRun): RunEnd | undefined {
  if (run.result === "active") return undefined;
  const attempts = run.slots
    .filter((slot) => run.result === "succeeded" || isIncomplete(slot))
    .flatMap((slot) => findDecisiveAttempt(slot) ?? []);
  const [task] = attempts.toSorted((a, b) => getEndTime(b) - getEndTime(a));
  if (task === undefined) return undefined;
  const error = hasJobTaskFailed(task) ? readError(task.status) : undefined;
  const reason =
    run.result === "succeeded"
      ? undefined
      : (findTimeout(run) ?? error ?? readMessage(task.reason));
  return { task, at: getEndTime(task), reason };
}

function findDecisiveAttempt(slot: SlotTaskList): TaskRow | undefined {
  if (!isIncomplete(slot)) return slot.find(({ status }) => status.state === "complete");
  return hasSlotExhaustedRestarts(slot) ? slot[0] : (slot.find(hasJobTaskFailed) ?? slot[0]);
}

/** A task that was stopped on a lost node, or before it had a node, reports no end. */
function getEndTime(task: TaskRow): number {
  return Math.round(isTaskTerminal(task) ? task.status.at : (task.reason?.at ?? task.updatedAt));
}

/**
 * Returns the tasks that must outlast the history limit: the first and the decisive attempt in each
 * slot, for the latest run, `limit` earlier ones, the active ones, the last success, and a failure
 * since then. A run is kept in all slots or in none, because a part could show a wrong result.
 */
export function listRunRecords(runs: readonly RecordedRun[], limit: number): ReadonlySet<TaskRow> {
  const success = runs.find(({ result }) => result === "succeeded");
  const failure = findUnresolvedFailure(runs);
  const slots = runs
    .filter(
      (run, at) => at <= limit || run.result === "active" || run === success || run === failure,
    )
    .flatMap((run) => run.slots);
  const records = slots.flatMap((slot) => [findDecisiveAttempt(slot), slot.at(-1)]);
  return new Set(records.filter((task) => task !== undefined));
}
