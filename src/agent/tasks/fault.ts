import { KvorumError } from "../../lib/util/errors.ts";

/** A task cannot go on. Its message becomes the task's error. */
export class TaskFault extends KvorumError {
  override readonly name = "TaskFault";

  constructor(message: string, options?: { readonly cause?: unknown }) {
    super("internal", message, options);
  }
}

/** Whether nobody knows what became of a step, so that it is taken again: the engine is away or did not answer in time. */
export function isPassing(error: unknown): boolean {
  return error instanceof KvorumError && (error.code === "unavailable" || error.code === "timeout");
}

/** What a task shows that ended by itself and not well. */
export function exitText(exitCode: number, why: string): string {
  if (exitCode === 0) return `task: ${why}`;
  return `task: non-zero exit (${exitCode})${why === "" ? "" : `: ${why}`}`;
}
