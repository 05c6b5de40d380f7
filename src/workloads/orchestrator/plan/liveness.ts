import type { TaskRow } from "../../../model/workload/index.ts";
import { isTaskScheduled } from "./placement/node-loads.ts";
import { getTaskStateRank, isTaskTerminal } from "./states.ts";

const STARTING = getTaskStateRank("starting");

/** Returns whether the task's node has ever reported an attempt to start it. */
export function hasTaskEverStarted({ status }: TaskRow): boolean {
  if (status.startedAt !== undefined) return true;
  if (status.state === "shutdown") return status.containerId !== "" || status.pid !== 0;
  return status.state !== "rejected" && getTaskStateRank(status.state) >= STARTING;
}

/**
 * Reports whether a task is assigned to a node and is not in a terminal state. Any such task may
 * run, because an outage can delay the report of its start, and a restore can erase it.
 */
export function mayBeRunning(task: TaskRow): boolean {
  return isTaskScheduled(task) && !isTaskTerminal(task);
}
