import { type ErrorCode, KvorumError, messageOf } from "../../lib/util/errors.ts";

const CODES: Readonly<Record<ErrorCode, true>> = {
  "bad-request": true,
  "permission-denied": true,
  "not-found": true,
  "method-not-allowed": true,
  conflict: true,
  "too-large": true,
  "too-many-requests": true,
  "no-leader": true,
  "not-leader": true,
  "leadership-lost": true,
  timeout: true,
  unavailable: true,
  "unknown-datacenter": true,
  "unknown-server": true,
  disk: true,
  corrupt: true,
  config: true,
  "rate-limited": true,
  "unknown-service": true,
  internal: true,
};

/** The connection to another server broke while a call was on its way: it may have been done. The text is Consul's. */
export class ConnectionLostError extends KvorumError {
  override readonly name = "ConnectionLostError";

  constructor(cause: unknown) {
    super("leadership-lost", "EOF", { cause });
  }
}

/** Code and text as they go over the wire, and the detail where there is one. A fault of Kvorum's own goes as `internal`. */
export function encodeError(error: unknown): readonly [ErrorCode, string, detail?: string] {
  if (!(error instanceof KvorumError)) return ["internal", messageOf(error)];
  return error.detail === "" ? [error.code, error.message] : [error.code, error.message, error.detail];
}

/** The other server's error as it was there; a code that this version does not know counts as `internal`. */
export function decodeError(code: unknown, text: unknown, detail: unknown): KvorumError {
  const known = typeof code === "string" && Object.hasOwn(CODES, code) ? (code as ErrorCode) : "internal";
  return new KvorumError(known, typeof text === "string" ? text : "Unknown error", { detail: typeof detail === "string" ? detail : "" });
}
