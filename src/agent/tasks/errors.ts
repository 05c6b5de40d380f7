import { KvorumError } from "../../lib/util/errors.ts";

/** A permanent task failure. Its message becomes the task's error. */
export class TaskError extends KvorumError {
  override readonly name = "TaskError";

  constructor(message: string, options?: { readonly cause?: unknown }) {
    super("internal", message, options);
  }
}

/**
 * Returns whether an error is transient: the engine is unreachable or timed out. The step's outcome
 * is then unknown, so it is retried.
 */
export function isTransient(error: unknown): boolean {
  return error instanceof KvorumError && (error.code === "unavailable" || error.code === "timeout");
}

/** Formats the error message of a task that exited unsuccessfully. */
export function formatExitError(exitCode: number, reason: string): string {
  if (exitCode === 0) return `task: ${reason}`;
  return `task: non-zero exit (${exitCode})${reason === "" ? "" : `: ${reason}`}`;
}
