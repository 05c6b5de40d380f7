import { TASK_STATES, type TaskState } from "../../model/index.ts";

/** A task's next action: a plain state transition, a driver operation, or waiting for a change. */
export type Step =
  | { readonly kind: "move"; readonly to: TaskState; readonly message: string }
  | { readonly kind: "work"; readonly work: DriverStep }
  | { readonly kind: "rest" };
export type DriverStep = "prepare" | "start" | "await-end" | "stop";

const ORDER = new Map(TASK_STATES.map((state, at) => [state, at]));

/** Whether one state comes after another. */
export function isPast(state: TaskState, other: TaskState): boolean {
  return (ORDER.get(state) ?? 0) > (ORDER.get(other) ?? 0);
}

/** Returns whether the desired state requires the task to be stopped. */
export function isUnwanted(desired: TaskState): boolean {
  return isPast(desired, "complete");
}

/** Returns whether a state is terminal. */
export function isFinal(state: TaskState): boolean {
  return isPast(state, "running");
}

/**
 * Returns a task's next step. As in Swarm, the observed state only advances, up to the desired
 * state.
 */
export function nextStep(state: TaskState, desired: TaskState): Step {
  if (isFinal(state)) return { kind: "rest" };
  if (isUnwanted(desired)) return { kind: "work", work: "stop" };
  // Finish a step that is in progress, even if it leads past the desired state.
  if (state === "preparing") return { kind: "work", work: "prepare" };
  if (state === "starting") return { kind: "work", work: "start" };
  if (state === "running") return { kind: "work", work: "await-end" };
  if (!isPast(desired, state)) return { kind: "rest" };
  if (state === "accepted") return { kind: "move", to: "preparing", message: "preparing" };
  if (state === "ready") return { kind: "move", to: "starting", message: "starting" };
  return { kind: "move", to: "accepted", message: "accepted" };
}
