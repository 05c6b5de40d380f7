import type { AcmeSettings } from "../../model/workload/index.ts";

/** An order's status (RFC 8555 §7.1.6), with the data that its next step needs. */
export type OrderProgress =
  | { readonly status: "pending"; readonly challenge?: PendingChallenge }
  | { readonly status: "ready" | "processing" }
  | { readonly status: "valid"; readonly certificate: string };

export interface PendingChallenge {
  readonly token: string;
  readonly keyAuthorization: string;
  readonly url: string;
}

/** A connection to a CA. Methods reject with an `AcmeError` if the CA reports a failure. */
export interface AcmeSession {
  /** Returns the URL of a new order. */
  createOrder(host: string): Promise<string>;
  /** Reads an order. A challenge is returned only until its validation has been requested. */
  getProgress(orderUrl: string): Promise<OrderProgress>;
  requestValidation(challenge: PendingChallenge): Promise<void>;
  finalize(orderUrl: string, csr: string): Promise<void>;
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
  /** The value of the `Retry-After` header, or empty. */
  readonly retryAfter: string;

  constructor(code: string, message: string, retryAfter = "") {
    super(message);
    this.code = code;
    this.retryAfter = retryAfter;
  }
}
