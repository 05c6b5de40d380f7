// The state that every view shows for a service, a task or a node. It is called a condition here
// and in the API, where `State` and `Status` already have other meanings.

import { isTaskReady } from "./instances.ts";
import { TASK_STATES, type TaskRow } from "./rows.ts";
import { NODE_SHUTDOWN_REASON } from "./task-failures.ts";

export type ServiceCondition =
  | "running"
  | "starting"
  | "waiting"
  | "updating"
  | "completed"
  | "stopped"
  | "degraded"
  | "failing";

export type TaskCondition =
  | "waiting"
  | "unschedulable"
  | "starting"
  | "restarting"
  | "running"
  | "unready"
  | "unreachable"
  | "stopping"
  | "stopped"
  | "completed"
  | "failed";

export type NodeCondition = "ready" | "restarting" | "draining" | "paused" | "degraded" | "down";
export type Condition = ServiceCondition | TaskCondition | NodeCondition;

/** How a condition is colored and sorted. `none` is neither good nor bad. */
export type ConditionStatus = "critical" | "warning" | "passing" | "none";

export const CONDITION_STATUSES: Readonly<Record<Condition, ConditionStatus>> = {
  running: "passing",
  ready: "passing",
  updating: "passing",
  starting: "none",
  restarting: "none",
  waiting: "none",
  stopping: "none",
  stopped: "none",
  completed: "none",
  paused: "none",
  degraded: "warning",
  draining: "warning",
  unready: "warning",
  unreachable: "warning",
  unschedulable: "warning",
  failing: "critical",
  failed: "critical",
  down: "critical",
};

/**
 * The scheduler's messages for a wait that normally ends by itself. The message is all that a task
 * stores about its wait.
 */
const OPEN_ENDED_WAIT = /^waiting for service \S+ to |^volume \S+ is held for /;
const BRIEF_WAIT = /^(?:waiting|looking) for |^volume \S+ does not exist$|, which is not ready$/;

/**
 * Returns how long a pending task's wait is normal. A dependency or a backup may take any time. A
 * volume that is being created or a node's report takes a moment. Returns `undefined` if the task
 * fits on no node.
 */
export function getExpectedWait({ status }: TaskRow): "open-ended" | "brief" | undefined {
  if (status.error === "" || OPEN_ENDED_WAIT.test(status.error)) return "open-ended";
  return BRIEF_WAIT.test(status.error) ? "brief" : undefined;
}

/** The error of a running task, or the message of one of its containers, during `docker pause`. */
export const CONTAINER_PAUSED_REASON = "the container is paused; run docker unpause on its node";

export function isTaskPaused({ status }: Pick<TaskRow, "status">): boolean {
  const { state, error, containers = [] } = status;
  if (state !== "running") return false;
  return (
    error === CONTAINER_PAUSED_REASON ||
    containers.some(({ message }) => message === CONTAINER_PAUSED_REASON)
  );
}

/** Reports whether a task is ready and not paused, so that it can answer requests. */
export function isTaskServing(task: Pick<TaskRow, "status">): boolean {
  return isTaskReady(task) && !isTaskPaused(task);
}

/** Returns a task's condition. `isUnreachable` is the result of `isTaskNodeUnreachable`. */
export function getTaskCondition(task: TaskRow, isUnreachable: boolean): TaskCondition {
  const { status, desiredState, restarts } = task;
  const { state } = status;
  if (state === "complete") return "completed";
  if (state === "failed" || state === "rejected")
    return hasEndedWithNode(task) ? "stopped" : "failed";
  if (TASK_STATES.indexOf(state) > TASK_STATES.indexOf("running")) return "stopped";
  const isPending = state === "new" || state === "pending";
  if (isUnreachable && !isPending) return "unreachable";
  if (desiredState === "shutdown" || desiredState === "remove") return "stopping";
  if (isPending) return getExpectedWait(task) === undefined ? "unschedulable" : "waiting";
  if (status.cause === "unhealthy" || isTaskPaused(task)) return "unready";
  if (state !== "running") return restarts === undefined ? "starting" : "restarting";
  if (status.ready !== false) return "running";
  if (status.containers?.some((each) => each.state === "waiting" && each.lastExit !== undefined))
    return "restarting";
  // `readyChangedAt` is absent until the task has been ready once.
  return status.readyChangedAt === undefined ? "starting" : "unready";
}

function hasEndedWithNode(task: TaskRow): boolean {
  const { error, containers = [] } = task.status;
  return (
    error.endsWith(NODE_SHUTDOWN_REASON) ||
    containers.some(({ lastExit }) => lastExit?.message === NODE_SHUTDOWN_REASON)
  );
}
