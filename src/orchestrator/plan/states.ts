import { TASK_STATES, type TaskRow, type TaskState } from "../../model/index.ts";

const RANK: ReadonlyMap<TaskState, number> = new Map(TASK_STATES.map((state, at) => [state, at]));

/** Returns the position of a state in the task lifecycle. */
export function rank(state: TaskState): number {
  return RANK.get(state) ?? 0;
}

const STARTING = rank("starting");
const RUNNING = rank("running");
const COMPLETE = rank("complete");

/** Returns whether the task should run, that is, it has not been told to stop. */
export function isWanted(task: Pick<TaskRow, "desiredState">): boolean {
  return rank(task.desiredState) <= COMPLETE;
}

/** Returns whether the task is in a terminal state. */
export function hasEnded({ status }: Pick<TaskRow, "status">): boolean {
  return rank(status.state) > RUNNING;
}

/** Reports whether the node has begun to start the task. */
export function mayHaveStarted({ status }: Pick<TaskRow, "status">): boolean {
  return rank(status.state) >= STARTING;
}

export function isRunning({ status }: Pick<TaskRow, "status">): boolean {
  return status.state === "running";
}

/** Converts a spec duration from nanoseconds to milliseconds. */
export function nanosToMs(nanos: number): number {
  return nanos / 1e6;
}
