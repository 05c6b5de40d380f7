// Tasks that take too long to start. A backup or a move replaces such a task, which erases its
// status, so the reason for the stop records why it had not started.
import { deepEqual } from "../../lib/util/deep-equal.ts";
import { isTaskReady, type TaskRow } from "../../model/workload/index.ts";
import { isTaskScheduled } from "./placement/node-loads.ts";

/** How long a new task may take to pull its image, start and become ready before it is reported. */
export const TASK_STARTUP_GRACE_PERIOD_MS = 5 * 60_000;
/** How long a state that normally passes at once, such as a missing volume, is not reported. */
export const BRIEF_WAIT_MS = 30_000;
const SLOW_START_NOTE = "; the task had not started: ";
const UNREADY_NOTE = "; the replica had been unready for ";

/** Reports whether a task that has a node should have been running by now. */
export function isSlowToStart(task: TaskRow, now: number): boolean {
  const { status, reason, createdAt, notBefore = 0 } = task;
  if (!isTaskScheduled(task) || status.state === "running") return false;
  const since = Math.max(notBefore, reason?.kind === "placed" ? reason.at : createdAt);
  return now - since >= (status.error === "" ? TASK_STARTUP_GRACE_PERIOD_MS : BRIEF_WAIT_MS);
}

/** Returns the reason for stopping a task, followed by why it had not started if it was overdue. */
export function noteSlowStart(reason: string, task: TaskRow, now: number): string {
  const { error, message, state, containers = [] } = task.status;
  // An init container may work for any length of time.
  const isWorking = containers.some((container) => container.state === "running");
  if (isWorking || !isSlowToStart(task, now)) return reason;
  return reason + SLOW_START_NOTE + (error || message || state);
}

/** Returns why a stopped task had not started, if `noteSlowStart` has recorded that. */
export function getSlowStartNote({ reason }: TaskRow): string | undefined {
  return reason?.kind === "stopped" ? reason.message.split(SLOW_START_NOTE)[1] : undefined;
}

/** Returns the reason for stopping a task, followed by how long its replica has been unready. */
export function noteUnreadyTime(
  reason: string,
  task: TaskRow,
  slot: readonly TaskRow[],
  now: number,
): string {
  if (task.status.state !== "running" || isTaskReady(task)) return reason;
  return `${reason}${UNREADY_NOTE}${Math.floor(getUnreadyMs(task, slot, now) / 1000)}s`;
}

/** Reports whether a replica has used up its grace period across the stops for backups or moves. */
export function isUnreadyAcrossStops(
  task: TaskRow,
  slot: readonly TaskRow[],
  now: number,
): boolean {
  if (isTaskReady(task) || getInheritedUnreadyMs(task, slot) === 0) return false;
  return getUnreadyMs(task, slot, now) >= TASK_STARTUP_GRACE_PERIOD_MS;
}

/** Returns how long an unready task and its predecessors have run since one of them was ready. */
function getUnreadyMs(task: TaskRow, slot: readonly TaskRow[], now: number): number {
  const { state, readyChangedAt, at, startedAt = at } = task.status;
  if (readyChangedAt !== undefined) return Math.max(0, now - readyChangedAt);
  const ownMs = state === "running" ? Math.max(0, now - startedAt) : 0;
  return ownMs + getInheritedUnreadyMs(task, slot);
}

/** Reads the note of the last task that ran before this one. `slot` is ordered newest first. */
function getInheritedUnreadyMs(task: TaskRow, slot: readonly TaskRow[]): number {
  const previous = slot.find(({ id, status }) => id !== task.id && status.startedAt !== undefined);
  if (previous?.reason?.kind !== "stopped") return 0;
  const seconds = Number.parseInt(previous.reason.message.split(UNREADY_NOTE)[1] ?? "", 10);
  return seconds > 0 && deepEqual(previous.spec, task.spec) ? seconds * 1000 : 0;
}
