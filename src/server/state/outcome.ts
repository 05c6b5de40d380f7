import type { ErrorCode } from "../../lib/util/errors.ts";

/**
 * The result of a write. `refused` means that the store's rules rejected the write and nothing
 * changed. `message` matches Consul's, and `code` is set if the caller handles the case specially.
 */
export type CommandOutcome<T> = { readonly kind: "done"; readonly value: T } | RejectedOutcome;
export interface RejectedOutcome {
  readonly kind: "refused";
  readonly message: string;
  readonly code?: ErrorCode;
}

/**
 * Thrown by a command that violates a rule of the store, with Consul's message. `apply` catches it
 * and rolls back.
 */
export class CommandRejectedError extends Error {
  override readonly name = "CommandRejectedError";
  readonly code: ErrorCode | undefined;

  constructor(message: string, code?: ErrorCode) {
    super(message);
    this.code = code;
  }
}

export function toRejectedOutcome({ message, code }: CommandRejectedError): RejectedOutcome {
  return code === undefined ? { kind: "refused", message } : { kind: "refused", message, code };
}

export const COMMAND_RESULT_TRUE: CommandOutcome<boolean> = { kind: "done", value: true };
export const COMMAND_RESULT_FALSE: CommandOutcome<boolean> = { kind: "done", value: false };
export const COMMAND_RESULT_VOID: CommandOutcome<undefined> = { kind: "done", value: undefined };
