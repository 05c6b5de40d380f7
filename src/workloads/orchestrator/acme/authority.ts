import type { AcmeSettings } from "../../../model/workload/index.ts";

/** An order's status (RFC 8555 §7.1.6), with the data that its next step needs. */
export type OrderProgress =
  | {
      readonly status: "pending" | "ready" | "processing" | "invalid";
      readonly challenge?: PendingChallenge;
      /** Why the last validation failed. A CA that tries again leaves the order pending. */
      readonly error?: AcmeError;
      readonly retryAfterMs?: number;
    }
  | { readonly status: "valid"; readonly certificate: string };

export interface PendingChallenge {
  readonly token: string;
  readonly keyAuthorization: string;
  readonly url: string;
}

/** The period in which the CA wants a certificate renewed (RFC 9773), in Unix milliseconds. */
export interface RenewalWindow {
  readonly start: number;
  readonly end: number;
  readonly retryAfterMs: number;
}

/** A connection to a CA. Methods reject with an `AcmeError` if the CA reports a failure. */
export interface AcmeSession {
  /** Returns the URL of a new order. `replaced` is the certificate that it renews. */
  createOrder(host: string, replaced?: string): Promise<string>;
  /** Reads an order. A challenge is returned only until its validation has been requested. */
  getProgress(orderUrl: string): Promise<OrderProgress>;
  requestValidation(challenge: PendingChallenge): Promise<void>;
  finalize(orderUrl: string, csr: string): Promise<void>;
  /** Returns `undefined` if the CA offers no renewal information. */
  getRenewalWindow(certificate: string): Promise<RenewalWindow | undefined>;
}

/** Registers or finds the account of a key. The session's requests stop when `signal` aborts. */
export type AcmeSessionOpener = (
  settings: AcmeSettings,
  accountKey: string,
  signal: AbortSignal,
) => Promise<AcmeSession>;

/** A failure that the CA reported (RFC 8555 §6.7). */
export class AcmeError extends Error {
  /** The error type without its prefix, such as `rateLimited`. */
  readonly code: string;
  /** The delay in the `Retry-After` header, or 0. */
  readonly retryAfterMs: number;

  constructor(code: string, message: string, retryAfterMs = 0) {
    super(message);
    this.code = code;
    this.retryAfterMs = retryAfterMs;
  }
}

/** Returns the delay that the CA asked for with an error, or 0. */
export function getRequestedDelayMs(error: unknown): number {
  return error instanceof AcmeError ? error.retryAfterMs : 0;
}
