/**
 * Codes of operational errors, sent unchanged over RPC. The HTTP API maps each to an HTTP
 * status. Append only.
 *
 * - `bad-request`: the input is invalid; the message names the field
 * - `permission-denied`, `not-found`, `method-not-allowed`, `conflict`, `too-large`,
 *   `too-many-requests`
 * - `no-leader`: no leader is known, or it was lost; nothing was done
 * - `not-leader`: the server is not, or is no longer, the leader; nothing was done
 * - `leadership-lost`: leadership was lost during the write, which may or may not have been applied
 * - `timeout`: no response in time; a write may or may not have been applied
 * - `unavailable`: the target is unreachable or shutting down; nothing was done
 * - `unknown-datacenter`: no path to the datacenter named
 * - `unknown-server`: no such server in raft's configuration; nothing was done
 * - `disk`: a read or write in the data directory failed
 * - `corrupt`: stored data failed checksum or schema validation
 * - `config`: the configuration is invalid
 * - `rate-limited`: this agent exceeded its RPC rate limit (`limits.rpc_rate`); nothing was done
 * - `unknown-service`: a check names a service that its node does not have in the catalog; nothing
 *   was done
 * - `quota`: the write would exceed the store quota (`limits.store_quota_bytes`); nothing was done
 * - `expired-write`: the servers cannot tell whether the write is a repeat; this attempt did nothing
 * - `reused-key`: the idempotency key belongs to another request; nothing was done
 * - `internal`: an error that Consul reports as HTTP 500 with its own message
 */
export type ErrorCode =
  | "bad-request"
  | "permission-denied"
  | "not-found"
  | "method-not-allowed"
  | "conflict"
  | "too-large"
  | "too-many-requests"
  | "no-leader"
  | "not-leader"
  | "leadership-lost"
  | "timeout"
  | "unavailable"
  | "unknown-datacenter"
  | "unknown-server"
  | "disk"
  | "corrupt"
  | "config"
  | "rate-limited"
  | "unknown-service"
  | "internal"
  | "quota"
  | "expired-write"
  | "reused-key";

/**
 * An operational error, caused by input or the environment rather than a bug. Its code is preserved
 * across RPC.
 */
export class KvorumError extends Error {
  override readonly name: string = "KvorumError";
  readonly code: ErrorCode;
  /**
   * Optional context, such as the missing permission. It is kept out of the message because clients
   * match the message text exactly.
   */
  readonly detail: string;

  constructor(
    code: ErrorCode,
    message: string,
    options?: { readonly cause?: unknown; readonly detail?: string },
  ) {
    super(message, options);
    this.code = code;
    this.detail = options?.detail ?? "";
  }
}

/** The `detail` of an `unavailable` error from a leader whose proposal queue is full. */
export const LEADER_OVERLOADED_DETAIL = "leader-overloaded";

/** The detail of a `too-many-requests` error for a fixed limit, which says nothing about load. */
export const FIXED_LIMIT_DETAIL = "fixed-limit";

/** The detail of an `unavailable` error for a feature that one of the servers lacks. */
export const UPGRADE_REQUIRED_DETAIL = "upgrade-required";

/** The detail of a `no-leader` error from a server that does not handle any calls yet. */
export const SERVER_STARTING_DETAIL = "server-starting";

/** The `detail` of a read that requires an index which the cluster has not reached. */
export const UNKNOWN_INDEX_DETAIL = "unknown-index";
/** The detail of an `unavailable` error for an ACL token that may or may not exist. */
export const UNCHECKED_TOKEN_DETAIL = "unchecked-token";
/** The detail of an `unavailable` error for a peer that runs, but has another gossip key. */
export const KEY_MISMATCH_DETAIL = "key-mismatch";
/** The detail of an `unavailable` error for a server whose TLS certificate does not verify. */
export const UNTRUSTED_SERVER_DETAIL = "untrusted-server";

/** No leader is known. The message matches Consul's. */
export class NoLeaderError extends KvorumError {
  override readonly name = "NoLeaderError";
  constructor(message = "No cluster leader") {
    super("no-leader", message);
  }
}

/** The caller disconnected or canceled the request. */
export class CancelledError extends KvorumError {
  override readonly name = "CancelledError";
  constructor() {
    super("unavailable", "Call cancelled");
  }
}

/** Returns true if the error, or one that it wraps, reports that the caller has left. */
export function isCancellation(error: unknown): boolean {
  return error instanceof CancelledError || (error instanceof Error && isCancellation(error.cause));
}

export class BadRequestError extends KvorumError {
  override readonly name: string = "BadRequestError";
  constructor(message: string, options?: { readonly cause?: unknown }) {
    super("bad-request", message, options);
  }
}

/** Returns the message of any thrown value. */
export function getErrorMessage(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}

/** Returns the `code` of a thrown value, such as `ENOENT`, or an empty string. */
export function getSystemErrorCode(error: unknown): string {
  const code: unknown =
    typeof error === "object" && error !== null ? Reflect.get(error, "code") : undefined;
  return typeof code === "string" ? code : "";
}

/** Reports whether the system has denied a permission, in this error or in one of its causes. */
export function isAccessDenied(error: unknown): boolean {
  if (!(error instanceof Error)) return false;
  return getSystemErrorCode(error) === "EACCES" || isAccessDenied(error.cause);
}

/** Returns an error whose message is `context`, a colon and the message of its cause. */
export function wrapError(code: ErrorCode, context: string, cause: unknown): KvorumError {
  return new KvorumError(code, `${context}: ${getErrorMessage(cause)}`, { cause });
}

/** Reports whether the store quota refused a write. */
export function isQuotaError(error: unknown): boolean {
  return error instanceof KvorumError && error.code === "quota";
}

export function isTimeout(error: unknown): boolean {
  return error instanceof KvorumError && error.code === "timeout";
}

/** Discards an operational error and rethrows any other. For use with `Promise.catch`. */
export function ignoreOperationalError(error: unknown): undefined {
  if (!(error instanceof KvorumError)) throw error;
}

/** Discards an error with code `not-found` and rethrows any other. For use with `Promise.catch`. */
export function ignoreNotFound(error: unknown): undefined {
  if (!(error instanceof KvorumError) || error.code !== "not-found") throw error;
}
