import type { Logger } from "../../../lib/platform/index.ts";
import { type ErrorCode, getErrorMessage, KvorumError } from "../../../lib/util/errors.ts";
import type { ApiFailure } from "../../../model/kubernetes/index.ts";
import { StatusError } from "../../../model/kubernetes/schema/index.ts";

const UNAVAILABLE = { code: 503, reason: "ServiceUnavailable" };
/** The status for failures that leave the outcome of a write unknown. */
const TIMEOUT = { code: 504, reason: "Timeout" };
const THROTTLED = { code: 429, reason: "TooManyRequests" };
const INTERNAL = { code: 500, reason: "InternalError" };
const FAILURES: Partial<Record<ErrorCode, Omit<ApiFailure, "message">>> = {
  "bad-request": { code: 400, reason: "BadRequest" },
  "permission-denied": { code: 403, reason: "Forbidden" },
  "too-large": { code: 413, reason: "RequestEntityTooLarge" },
  "too-many-requests": THROTTLED,
  "rate-limited": THROTTLED,
  "no-leader": UNAVAILABLE,
  "not-leader": UNAVAILABLE,
  unavailable: UNAVAILABLE,
  "leadership-lost": TIMEOUT,
  timeout: TIMEOUT,
  quota: { code: 507, reason: "InsufficientStorage" },
};

/**
 * Converts an error to a `Status` object. Logs an error that is neither expected nor operational.
 */
export function toFailureStatus(error: unknown, logger: Logger): ApiFailure {
  const envelope = { kind: "Status", apiVersion: "v1", metadata: {}, status: "Failure" };
  if (error instanceof StatusError) {
    // Some clients compare the text, so the fields have Kubernetes' order.
    const { message, reason, details, code } = error.failure;
    return { ...envelope, message, reason, ...(details && { details }), code };
  }
  const message = getErrorMessage(error);
  if (error instanceof KvorumError)
    return { ...envelope, ...(FAILURES[error.code] ?? INTERNAL), message };
  logger.error("Failed to handle a request", { error: message });
  return { ...envelope, ...INTERNAL, message };
}

export function buildSuccessStatus(fields: object): object {
  return { kind: "Status", apiVersion: "v1", metadata: {}, status: "Success", ...fields };
}

/** Reports whether a read may succeed if it is repeated, for example after an election. */
export function isTransient(error: unknown): boolean {
  const failure = error instanceof KvorumError ? FAILURES[error.code] : undefined;
  return failure === UNAVAILABLE || failure === TIMEOUT || failure === THROTTLED;
}
