import { isEndedState, isLaterTaskState, type TaskState } from "../../../model/workload/index.ts";

/** A task's next action: a plain state transition, a driver operation, or waiting for a change. */
export type TaskStep =
  | { readonly kind: "move"; readonly to: TaskState; readonly message: string }
  | { readonly kind: "work"; readonly work: DriverStep }
  | { readonly kind: "rest" };
export type DriverStep = "prepare" | "start" | "await-end" | "stop";

/** Returns whether the desired state requires the task to be stopped. */
export function isShutdownDesired(desired: TaskState): boolean {
  return isLaterTaskState(desired, "complete");
}

/**
 * Returns a task's next step. As in Swarm, the observed state only advances, up to the desired
 * state.
 */
export function getNextTaskStep(state: TaskState, desired: TaskState): TaskStep {
  if (isEndedState(state)) return { kind: "rest" };
  if (isShutdownDesired(desired)) return { kind: "work", work: "stop" };
  // Finish a step that is in progress, even if it leads past the desired state.
  if (state === "preparing") return { kind: "work", work: "prepare" };
  if (state === "starting") return { kind: "work", work: "start" };
  if (state === "running") return { kind: "work", work: "await-end" };
  if (!isLaterTaskState(desired, state)) return { kind: "rest" };
  if (state === "accepted") return { kind: "move", to: "preparing", message: "preparing" };
  if (state === "ready") return { kind: "move", to: "starting", message: "starting" };
  return { kind: "move", to: "accepted", message: "accepted" };
}
