import {
  listPersistentVolumes,
  listTaskWrittenData,
  type NodeRow,
  type TaskRow,
} from "../../model/workload/index.ts";
import { isTaskScheduled } from "./placement/node-loads.ts";
import { getTaskStateRank, isTaskTerminal, shouldTaskRun } from "./states.ts";

/**
 * How long a replacement task waits for the old task to stop, if the old task never started and its
 * node is ready.
 */
const PENDING_TASK_STOP_TIMEOUT_MS = 10_000;

const STARTING = getTaskStateRank("starting");

/** Returns whether the task's node has ever reported an attempt to start it. */
export function hasTaskEverStarted({ status }: TaskRow): boolean {
  if (status.startedAt !== undefined) return true;
  if (status.state === "shutdown") return status.containerId !== "" || status.pid !== 0;
  return status.state !== "rejected" && getTaskStateRank(status.state) >= STARTING;
}

/** Reports whether a task is assigned to a node and is not in a terminal state. */
export function mayBeRunning(task: TaskRow): boolean {
  return isTaskScheduled(task) && !isTaskTerminal(task);
}

/**
 * Returns the Unix time in milliseconds until which the planner must assume that a task is running.
 * The result is 0 for an unscheduled or ended task, and usually infinity for any other task.
 *
 * The exception is a task that was told to stop before it started and whose node is ready. A ready
 * node reports starts promptly, so such a task counts as stopped after a timeout, even if a broken
 * Docker Engine prevents its cleanup. A partition or a restore can lose the report of a start, so
 * the exception excludes tasks that write data.
 */
export function getPresumedRunningDeadline(task: TaskRow, node: NodeRow | undefined): number {
  if (!mayBeRunning(task)) return 0;
  const isAbandoned =
    !shouldTaskRun(task) && !hasTaskEverStarted(task) && node?.status.state === "ready";
  return isAbandoned && !writesData(task)
    ? (task.reason?.at ?? 0) + PENDING_TASK_STOP_TIMEOUT_MS
    : Number.POSITIVE_INFINITY;
}

function writesData(task: TaskRow): boolean {
  const hasMounts = listTaskWrittenData(task).length + listPersistentVolumes(task).length > 0;
  return hasMounts || task.keepsAnonymousVolumes === true;
}
