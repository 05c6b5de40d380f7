import { TASK_STATES, type TaskRow, type TaskState } from "../../model/index.ts";

const RANK: ReadonlyMap<TaskState, number> = new Map(TASK_STATES.map((state, at) => [state, at]));

/** Place of a state in the order in which a task passes through them. */
export function rank(state: TaskState): number {
  return RANK.get(state) ?? 0;
}

const STARTING = rank("starting");
const RUNNING = rank("running");
const COMPLETE = rank("complete");

/** Whether the task is to run: not told to stop. */
export function isWanted(task: Pick<TaskRow, "desiredState">): boolean {
  return rank(task.desiredState) <= COMPLETE;
}

/** Whether it is over: nothing of it runs any more, and nothing will. */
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

/** Specifications have nanoseconds. */
export function nanosToMs(nanos: number): number {
  return nanos / 1e6;
}
