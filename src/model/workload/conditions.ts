// The state that every view shows for a service, a task or a node. It is called a condition here
// and in the API, where `State` and `Status` already have other meanings.

import { type Explanation, explain, getTraits, joinExplanations } from "../explanations.ts";
import { readError, readMessage } from "../stored-explanations.ts";
import { isTaskReady } from "./instances.ts";
import { isEndedState, type TaskRow } from "./rows.ts";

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

export type NodeCondition =
  | "ready"
  | "restarting"
  | "draining"
  | "paused"
  | "degraded"
  | "down"
  | "unchecked";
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
  unchecked: "none",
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
 * Returns how long a pending task's wait is normal. A dependency or a backup may take any time. A
 * volume that is being created or a node's report takes a moment. Returns `undefined` if the task
 * fits on no node.
 */
export function getExpectedWait({ status }: TaskRow): "open-ended" | "brief" | undefined {
  return status.error === "" ? "open-ended" : getTraits(readError(status)).wait;
}

/** Returns the error of a running task, or the message of its container, during `docker pause`. */
export function explainPause(): Explanation {
  return joinExplanations([explain("container-paused"), explain("fix-unpause")]);
}

export function isTaskPaused({ status }: Pick<TaskRow, "status">): boolean {
  const { state, containers = [] } = status;
  if (state !== "running") return false;
  const reasons = [readError(status), ...containers.map(readMessage)];
  return reasons.some((reason) => getTraits(reason).isPause);
}

/** Reports whether a task's container has exited, although its engine has not said how yet. */
export function hasTaskContainerExited({ status }: Pick<TaskRow, "status">): boolean {
  return readError(status)?.Code === "exit-unconfirmed";
}

/**
 * Reports whether an agent has seen a task's program exit. A failure alone does not show that,
 * because an error of the engine can fail a task while its container runs.
 */
export function isTaskExitConfirmed({ status }: Pick<TaskRow, "status">): boolean {
  if (status.state !== "failed") return status.state === "complete" || status.state === "shutdown";
  // Only an exit has this error code. A stored status may have only the exit status.
  return readError(status)?.Code === "task-error" || (status.exitCode ?? 0) !== 0;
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
  if (isEndedState(state)) return "stopped";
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

function hasEndedWithNode({ status }: TaskRow): boolean {
  const exits = status.containers?.map(({ lastExit }) => readMessage(lastExit)) ?? [];
  return [readError(status), ...exits].some((reason) => getTraits(reason).stoppedBy === "node");
}
