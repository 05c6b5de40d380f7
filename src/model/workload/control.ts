import { type ErrorCode, KvorumError } from "../../lib/util/errors.ts";
import type { PageStream } from "../../lib/util/page-stream.ts";
import type { ObjectReference } from "./apply.ts";

/** Maps each control error code to its general error code. This table is append-only. */
const ERROR_CODES = {
  /** An argument is malformed or exceeds a limit. */
  "bad-request": "bad-request",
  /** The spec is invalid, or conflicts with another object. */
  "invalid-spec": "bad-request",
  /** The spec has a constraint, driver or name that the cluster cannot use. */
  "unusable-spec": "bad-request",
  /** A network, subnet or previous spec that the request depends on cannot be resolved. */
  unresolved: "bad-request",
  /** The change is valid but not implemented, such as renaming a service. */
  unsupported: "bad-request",
  "not-found": "not-found",
  "slot-not-found": "not-found",
  "already-exists": "conflict",
  "network-exists": "conflict",
  /** The object is predefined. */
  reserved: "conflict",
  /** The object is managed by another API (Docker, Compose or Kubernetes) or by another project. */
  "not-owner": "conflict",
  /** The object is in use, or in the wrong state. */
  "failed-precondition": "conflict",
  "rotation-in-progress": "conflict",
  /** The object has changed since the version that the request is based on. */
  "out-of-sequence": "conflict",
  initializing: "unavailable",
  /** The nodes are still fetching images for the change. The client can repeat the request. */
  preparing: "unavailable",
} as const satisfies Record<string, ErrorCode>;

export type ControlErrorCode = keyof typeof ERROR_CODES;

export interface ControlFailure {
  readonly code: ControlErrorCode;
  readonly message: string;
  /** The object that caused the failure, if the request has several. */
  readonly object?: ObjectReference;
}

/**
 * The response of a control method. A rejected change is returned as a value, so that its error
 * code and message survive RPC forwarding. Authorization and transport errors are thrown.
 */
export type ControlResult<T> = { readonly value: T } | { readonly error: ControlFailure };

/** The result of a query that has a long list. See `ReadResponse.more`. */
export type PagedControlResult<T> = ControlResult<T> & { readonly more?: PageStream<T> };

/** The leader rejected a change to the workload model, and wrote nothing. */
export class ControlError extends KvorumError {
  override readonly name = "ControlError";
  readonly failure: ControlFailure;

  constructor(code: ControlErrorCode, message: string, object?: ObjectReference) {
    super(ERROR_CODES[code] ?? "bad-request", message);
    this.failure = { code, message, ...(object && { object }) };
  }
}

/** Returns the value of a result. Throws `ControlError` for a rejection. */
export function unwrapControlResult<T>(result: ControlResult<T>): T {
  if ("value" in result) return result.value;
  throw new ControlError(result.error.code, result.error.message, result.error.object);
}
