import { getDelayEnd } from "../../../lib/util/wall-time.ts";
import { getTaskReadyTime, isTaskReady, type TaskRow } from "../../../model/workload/index.ts";
import type { ServiceDraft } from "./draft.ts";
import { isRunning, shouldTaskRun } from "./states.ts";
import { getCurrentStrategy } from "./updates/update-config.ts";

/**
 * Returns the time at which a ready task becomes available, which is `minReadyMs` after it became
 * ready. The result is Unix time in milliseconds.
 */
export function getAvailableTime(draft: ServiceDraft, task: TaskRow): number | undefined {
  const readySince = getTaskReadyTime(task);
  if (readySince === undefined) return undefined;
  const { minReadyMs } = getCurrentStrategy(draft.service);
  return getDelayEnd(readySince, minReadyMs, draft.context.now);
}

/**
 * Reports whether a task that should be running has been ready for `minReadyMs` on a reachable node.
 * If the task is ready but has not been for long enough, schedules a replan for the time at which
 * it becomes available.
 */
export function checkAvailable(draft: ServiceDraft, task: TaskRow): boolean {
  const availableAt = getAvailableTime(draft, task);
  if (availableAt === undefined || !shouldTaskRun(task)) return false;
  if (draft.getFitness(task).kind === "lost") return false;
  // Start times come from the node's clock, which may be skewed, so compare them with the leader's
  // clock only if there is a `minReadyMs` delay.
  if (availableAt === getTaskReadyTime(task) || availableAt <= draft.context.now) return true;
  draft.scheduleReplan(availableAt);
  return false;
}

/** Reports whether a task is running, and is or once was ready. */
export function hasBeenReady(task: TaskRow): boolean {
  return isTaskReady(task) || (isRunning(task) && task.status.readyChangedAt !== undefined);
}
