import { type ErrorCode, KvorumError } from "../../lib/util/errors.ts";
import { FAILURES } from "../../lib/util/failures.ts";
import { emptyResponse, type RouteResponse, textResponse } from "./responses/route-response.ts";

/** Maps each error code to its HTTP status. Consul responds with 500 to most errors. */
export const HTTP_STATUS_BY_ERROR_CODE = {
  "bad-request": 400,
  "permission-denied": 403,
  "not-found": 404,
  "method-not-allowed": 405,
  conflict: 409,
  "too-large": 413,
  "too-many-requests": 429,
  "no-leader": 500,
  "not-leader": 500,
  "leadership-lost": 500,
  timeout: 500,
  unavailable: 500,
  "unknown-datacenter": 500,
  "unknown-server": 500,
  disk: 500,
  corrupt: 500,
  config: 500,
  "rate-limited": 429,
  "unknown-service": 500,
  internal: 500,
  quota: 507,
  "expired-write": 412,
  "reused-key": 422,
} as const satisfies Record<ErrorCode, number>;

/** The endpoint does not support the request method. The message matches Consul's. */
export class MethodNotAllowedError extends KvorumError {
  override readonly name = "MethodNotAllowedError";
  /** The supported methods, formatted for the `Allow` header. */
  readonly allow: string;

  constructor(method: string, allow: string) {
    super("method-not-allowed", `method ${method} not allowed`);
    this.allow = allow;
  }
}

/** A client address exceeded a rate limit. The message names the limit. */
export class ClientLimitError extends KvorumError {
  override readonly name = "ClientLimitError";
  /** How long the client must wait before retrying. */
  readonly waitMs: number;

  constructor(message: string, waitMs: number) {
    super("too-many-requests", message);
    this.waitMs = waitMs;
  }
}

/**
 * Creates a 400 error with the "Bad request:" prefix, which Consul uses for only some of its 400
 * responses.
 */
export function createBadRequestError(reason: string): KvorumError {
  return new KvorumError("bad-request", `Bad request: ${reason}`);
}

/** Combines several error messages into one error, in Consul's multi-error format. */
export function combineErrors(messages: readonly string[]): KvorumError {
  const count = messages.length === 1 ? "1 error" : `${messages.length} errors`;
  return new KvorumError(
    "internal",
    `${count} occurred:\n${messages.map((message) => `\t* ${message}\n`).join("")}\n`,
  );
}

/** Converts an operational error to a response, with optional additional headers. */
export function toErrorResponse(
  error: KvorumError,
  headers: readonly string[] = [],
): RouteResponse {
  // As in Consul, a rate-limited response has no body.
  if (error.code === "rate-limited")
    return {
      ...emptyResponse(HTTP_STATUS_BY_ERROR_CODE[error.code], headers),
      errorCode: error.code,
    };
  const allow = error instanceof MethodNotAllowedError ? ["Allow", error.allow] : [];
  const missing =
    error.code === "permission-denied" && error.detail !== ""
      ? ["X-Kvorum-Missing-Permission", escapeNonAscii(error.detail)]
      : [];
  const retryAfter =
    error instanceof ClientLimitError
      ? ["Retry-After", String(Math.ceil(error.waitMs / 1000))]
      : [];
  const outcome = FAILURES[error.code].effect === "unknown" ? ["X-Kvorum-Outcome", "unknown"] : [];
  return {
    ...textResponse(HTTP_STATUS_BY_ERROR_CODE[error.code], error.message, [
      ...allow,
      ...missing,
      ...retryAfter,
      ...outcome,
      ...headers,
    ]),
    errorCode: error.code,
  };
}

/** Replaces characters that are not printable ASCII with JSON escapes, for use in a header. */
export function escapeNonAscii(text: string): string {
  return text.replace(
    /[^ -~]/g,
    (character) => `\\u${character.charCodeAt(0).toString(16).padStart(4, "0")}`,
  );
}
