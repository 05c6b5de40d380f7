import { KvorumError } from "../../../lib/util/errors.ts";
import {
  ExplainedError,
  type Explanation,
  explain,
  joinExplanations,
  quote,
} from "../../../model/index.ts";
import type { ContainerWaitReason } from "../../../model/workload/index.ts";

export interface TaskErrorOptions {
  readonly cause?: unknown;
  readonly reason?: ContainerWaitReason;
  readonly isWaitingForData?: boolean;
}

/**
 * A task failure that an immediate retry cannot fix. The message is reported as the task's error
 * or, if the task retries such failures, in the waiting container's status.
 */
export class TaskError extends ExplainedError {
  override readonly name = "TaskError";
  readonly reason: ContainerWaitReason;
  /** Whether the task is missing a secret, config, volume or directory, and waits for it. */
  readonly isWaitingForData: boolean;

  constructor(message: Explanation | string, options: TaskErrorOptions = {}) {
    const explanation = typeof message === "string" ? quote(message) : message;
    super("internal", explanation, options);
    this.reason = options.reason ?? "invalid-config";
    this.isWaitingForData = options.isWaitingForData ?? false;
  }
}

/** Makes a task wait, whatever its policy, even if its container has already been created. */
export class StartDeferredError extends TaskError {}

/** The node has no room for a task's files or variables. */
export class NodeFullError extends StartDeferredError {
  constructor(message: string) {
    super(message, { isWaitingForData: true });
  }
}

/**
 * Returns whether an error is transient: the engine is unreachable or timed out. The step's outcome
 * is then unknown, so it is retried.
 */
export function isTransient(error: unknown): boolean {
  return error instanceof KvorumError && (error.code === "unavailable" || error.code === "timeout");
}

/** Returns whether a task failed because its image is not on the node and cannot be pulled. */
export function isImageError(error: unknown): boolean {
  return (
    error instanceof TaskError &&
    (error.reason === "image-pull-failed" || error.reason === "image-missing")
  );
}

/** Returns the error of a task that exited unsuccessfully. Its code confirms the exit. */
export function explainExit(code: number, reason: Explanation | undefined): Explanation {
  if (reason === undefined)
    return explain("task-error", { reason: explain("non-zero-exit", { code }) });
  const exit = code === 0 ? reason : explain("non-zero-exit-with", { code, reason });
  return explain("task-error", { reason: exit });
}

/** Returns the error of a task that runs, but has never passed its health check. */
export function explainSlowStart(text: string): Explanation {
  return joinExplanations([explain("health-check-fails", { text }), explain("fix-start-period")]);
}
