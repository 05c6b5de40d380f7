import type { ObjectRow, RowInput } from "../changes.ts";
import type { Explanation } from "../explanations.ts";
import { encodeReason, readReason, type StoredCode } from "../stored-explanations.ts";

/** The ACME account and its scope. ACME is off if `email` is empty. */
export interface AcmeSettings {
  readonly email: string;
  readonly directory: string;
  /** True if Let's Encrypt's rules for names and domains apply. Other CAs have their own. */
  readonly isLetsEncrypt: boolean;
  readonly caFile: string;
  /** Restricts ACME to these domains and their subdomains, unless the list is empty. */
  readonly domains: readonly string[];
}

/**
 * The ACME state of one route host, whose name is the row's ID. No API returns these rows. Times
 * are Unix milliseconds.
 */
export interface CertificateRow extends ObjectRow {
  /** The directory URL that `order`, `failures`, `retryAt` and `isRefused` refer to. */
  readonly directory: string;
  readonly issued?: IssuedCertificate;
  /** The unfinished order, which the next attempt resumes. */
  readonly order?: AcmeOrder;
  /** Set during an attempt, so that a new leader continues it without a delay. */
  readonly isAttempting: boolean;
  /** The number of attempts since the last success, including one in progress. */
  readonly failures: number;
  readonly retryAt: number;
  /** True if the CA does not issue certificates for this name. */
  readonly isRefused: boolean;
  /** Set while the leader orders certificates for the host, even if a rate limit delays it. */
  readonly isManaged?: true;
  /** Why the host has no fresh certificate, or empty. */
  readonly problem: string;
  readonly problemCode?: StoredCode;
  /** The recent attempts, which count toward the limit on orders. */
  readonly attempts: readonly RateLimitCharge[];
  /** The first certificate from `directory`, which counts toward the limit of its domain. */
  readonly firstIssue?: RateLimitCharge;
}

export interface IssuedCertificate {
  /** The certificate chain and the private key in PEM format. */
  readonly certificate: string;
  readonly key: string;
  readonly renewAt: number;
  readonly expiresAt: number;
}

export interface AcmeOrder {
  readonly url: string;
  readonly challenge?: { readonly token: string; readonly keyAuthorization: string };
  /** The private key of the requested certificate. It is stored before the request is sent. */
  readonly key?: string;
}

export interface RateLimitCharge {
  readonly at: number;
  /** The tenant whose route had the host. */
  readonly tenant: string;
}

/** Sets or clears a host's problem. The stored text omits the host that begins the sentence. */
export function withCertificateProblem(
  { problemCode: _code, ...row }: RowInput<CertificateRow>,
  reason: Explanation | undefined,
): RowInput<CertificateRow> {
  if (reason === undefined) return { ...row, problem: "" };
  const problem = reason.Text.slice(`${row.id}: `.length);
  return { ...row, problem, problemCode: encodeReason(reason) };
}

export function readCertificateProblem(row: RowInput<CertificateRow>): Explanation | undefined {
  return row.problem ? readReason(`${row.id}: ${row.problem}`, row.problemCode) : undefined;
}
