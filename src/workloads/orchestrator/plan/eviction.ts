import { encodeMessage, explain } from "../../../model/index.ts";
import type { TaskRow } from "../../../model/workload/index.ts";
import { isTaskTerminal, shouldTaskRun } from "./states.ts";

/**
 * Returns a copy of the task that is marked as stopped by a user. The planner then creates a
 * replacement in the same slot, regardless of the restart policy. If the task is already stopping,
 * it is returned unchanged.
 */
export function evictTask(task: TaskRow, now: number): TaskRow {
  if (task.desiredState === "remove" || (!shouldTaskRun(task) && !isTaskTerminal(task)))
    return task;
  return {
    ...task,
    desiredState: "shutdown",
    reason: { kind: "stopped", at: now, by: "user", ...encodeMessage(explain("evicted")) },
  };
}

/** Reports whether a user stopped the task. */
export function isEvicted({ desiredState, reason }: TaskRow): boolean {
  return desiredState === "shutdown" && reason?.by === "user";
}
