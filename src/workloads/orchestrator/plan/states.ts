import {
  isTaskAwaitingHealth,
  TASK_STATES,
  type TaskRow,
  type TaskState,
} from "../../../model/workload/index.ts";

const RANK: ReadonlyMap<TaskState, number> = new Map(TASK_STATES.map((state, at) => [state, at]));

/** Returns the position of a state in the task lifecycle. */
export function getTaskStateRank(state: TaskState): number {
  return RANK.get(state) ?? 0;
}

const STARTING = getTaskStateRank("starting");
const RUNNING = getTaskStateRank("running");
const COMPLETE = getTaskStateRank("complete");

/** Returns whether the task should run, that is, it has not been told to stop. */
export function shouldTaskRun(task: Pick<TaskRow, "desiredState">): boolean {
  return getTaskStateRank(task.desiredState) <= COMPLETE;
}

/** Returns whether the task is in a terminal state. */
export function isTaskTerminal({ status }: Pick<TaskRow, "status">): boolean {
  return getTaskStateRank(status.state) > RUNNING;
}

/** Returns whether the task should run and has not ended. */
export function isTaskLive(task: TaskRow): boolean {
  return shouldTaskRun(task) && !isTaskTerminal(task);
}

/** Reports whether the node has begun to start the task. */
export function hasTaskBegunStarting({ status }: Pick<TaskRow, "status">): boolean {
  return getTaskStateRank(status.state) >= STARTING;
}

export function isRunning({ status }: Pick<TaskRow, "status">): boolean {
  return status.state === "running";
}

/** Reports whether a task's container runs and is to keep running, even if it is not healthy. */
export function hasRunningContainer(task: TaskRow): boolean {
  return shouldTaskRun(task) && (isRunning(task) || isTaskAwaitingHealth(task));
}

/**
 * Returns whether the restart policy has given up on a slot. Such a slot counts as filled until the
 * spec changes.
 */
export function hasSlotExhaustedRestarts(slot: readonly TaskRow[]): boolean {
  const last = slot.find(({ desiredState }) => desiredState !== "remove");
  return last !== undefined && !shouldTaskRun(last) && last.reason?.by === "policy";
}

/** Reports whether a task waits for webhooks. */
export function awaitsAdmission({ needsAdmission, status }: TaskRow): boolean {
  return needsAdmission === true && status.state === "new";
}
