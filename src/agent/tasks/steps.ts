import { TASK_STATES, type TaskState } from "../../model/index.ts";

/** What a task needs next: a move to another state that costs nothing, work of the driver, or nothing until something changes. */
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

/** Whether a task is to end, or to stay ended. */
export function isUnwanted(desired: TaskState): boolean {
  return isPast(desired, "complete");
}

/** Whether a task has ended, for whatever reason. */
export function isFinal(state: TaskState): boolean {
  return isPast(state, "running");
}

/** The next step of a task: the desired state is a ceiling, the observed one only rises. Docker docs, swarm task states. */
export function nextStep(state: TaskState, desired: TaskState): Step {
  if (isFinal(state)) return { kind: "rest" };
  if (isUnwanted(desired)) return { kind: "work", work: "stop" };
  // Begun work is brought to its end, even where it leads past the desired state.
  if (state === "preparing") return { kind: "work", work: "prepare" };
  if (state === "starting") return { kind: "work", work: "start" };
  if (state === "running") return { kind: "work", work: "await-end" };
  if (!isPast(desired, state)) return { kind: "rest" };
  if (state === "accepted") return { kind: "move", to: "preparing", message: "preparing" };
  if (state === "ready") return { kind: "move", to: "starting", message: "starting" };
  return { kind: "move", to: "accepted", message: "accepted" };
}
