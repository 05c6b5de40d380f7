/**
 * Records what the event loop is working on, so that a stall can be logged with its cause. The
 * state is process-wide, like the event loop. It never affects behavior.
 */

export type ActivityKind = "route" | "rpc" | "dns" | "controller" | "job" | "command" | "unknown";

export interface Activity {
  readonly kind: ActivityKind;
  /** A route pattern, method or job name. It is logged, so it must not contain secrets. */
  readonly name: string;
}

let currentKind: ActivityKind = "unknown";
let currentName = "";
let onEnd: ((kind: ActivityKind, name: string) => void) | undefined;

/**
 * Attributes the work that follows to an activity, until the next mark. Other work runs during an
 * `await` for I/O, so a loop marks each of its passes.
 */
export function markActivity(kind: ActivityKind, name: string): void {
  onEnd?.(currentKind, currentName);
  currentKind = kind;
  currentName = name;
}

export function getCurrentActivity(): Activity {
  return { kind: currentKind, name: currentName };
}

/** Sets the function that `markActivity` calls with the activity that has just ended. */
export function setActivityEndListener(listener: typeof onEnd): void {
  onEnd = listener;
}
