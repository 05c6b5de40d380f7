import { type ErrorCode, KvorumError } from "./errors.ts";

interface Failure {
  /**
   * What the error says about a write. With `none`, this attempt did nothing, but an earlier one may
   * have taken effect. With `unknown`, this one may have too. With `final`, the error is the outcome.
   */
  readonly effect: "none" | "unknown" | "final";
  /** Whether a prompt attempt on another server, or under another leader, can succeed. */
  readonly canRetryHelp: boolean;
}

const FINAL: Failure = { effect: "final", canRetryHelp: false };

/** The meaning of each error for the agents that forward, retry and repeat calls. */
export const FAILURES: Readonly<Record<ErrorCode, Failure>> = {
  "no-leader": { effect: "none", canRetryHelp: true },
  "not-leader": { effect: "none", canRetryHelp: true },
  // This includes a server whose own disk has failed.
  unavailable: { effect: "none", canRetryHelp: true },
  "leadership-lost": { effect: "unknown", canRetryHelp: true },
  timeout: { effect: "unknown", canRetryHelp: false },
  // A leader with a full disk has already handed over if the others have room.
  disk: { effect: "unknown", canRetryHelp: false },
  "unknown-datacenter": { effect: "none", canRetryHelp: false },
  "rate-limited": { effect: "none", canRetryHelp: false },
  "too-many-requests": { effect: "none", canRetryHelp: false },
  "expired-write": { effect: "none", canRetryHelp: false },
  "bad-request": FINAL,
  "permission-denied": FINAL,
  "not-found": FINAL,
  "method-not-allowed": FINAL,
  conflict: FINAL,
  "too-large": FINAL,
  "unknown-server": FINAL,
  corrupt: FINAL,
  config: FINAL,
  "unknown-service": FINAL,
  internal: FINAL,
  quota: FINAL,
  "reused-key": FINAL,
};

/** Reports whether another attempt can help, and cannot apply the call twice. */
export function shouldRetry(error: unknown, isIdempotent: boolean): boolean {
  if (!(error instanceof KvorumError)) return false;
  const { effect, canRetryHelp } = FAILURES[error.code];
  return canRetryHelp && (isIdempotent || effect === "none");
}
