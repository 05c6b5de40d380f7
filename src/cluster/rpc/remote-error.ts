import { type ErrorCode, getErrorMessage, KvorumError } from "../../lib/util/errors.ts";
import { FAILURES } from "../../lib/util/failures.ts";

/**
 * The connection broke while a call was in flight, so the call may have been applied. The message
 * matches Consul's.
 */
export class ConnectionLostError extends KvorumError {
  override readonly name = "ConnectionLostError";

  constructor(cause: unknown) {
    super("leadership-lost", "EOF", { cause });
  }
}

/**
 * Encodes an error as its code, message and optional detail. Unexpected errors are sent as
 * `internal`.
 */
export function encodeError(error: unknown): readonly [ErrorCode, string, detail?: string] {
  if (!(error instanceof KvorumError)) return ["internal", getErrorMessage(error)];
  return error.detail === ""
    ? [error.code, error.message]
    : [error.code, error.message, error.detail];
}

/** Reconstructs a remote error. An unknown code becomes `internal`. */
export function decodeError(code: unknown, text: unknown, detail: unknown): KvorumError {
  const known =
    typeof code === "string" && Object.hasOwn(FAILURES, code) ? (code as ErrorCode) : "internal";
  return new KvorumError(known, typeof text === "string" ? text : "Unknown error", {
    detail: typeof detail === "string" ? detail : "",
  });
}
