import type { TlsPeer } from "../../lib/platform/index.ts";
import { KvorumError } from "../../lib/util/errors.ts";

/** The one method that is no part of `METHODS`: it is about the connection's own end, so nobody can forward it. */
export const SIGN_CERTIFICATE = "Certificate.Sign";
export const signTimeoutMs = 10_000;

/** Asks a server for a certificate. */
export interface SigningRequest {
  /** PKCS #10, as PEM. */
  readonly request: string;
  readonly agentId: string;
  /** Of an agent that has nothing of the cluster yet: a signed token by which it gets its settings too. `auto_config` */
  readonly introduction?: { readonly node: string; readonly token: string } | undefined;
}

/** Everything as PEM. */
export interface SignedCertificate {
  readonly certificate: string;
  /** Whom to believe from now on. */
  readonly authorities: readonly string[];
  /** For an introduction: what the agent is to be configured with. */
  readonly settings?: Readonly<Record<string, unknown>>;
}

/** Signs requests, or rejects. `caller`: whom the certificate of the connection names; `undefined` without TLS. */
export type CertificateSigner = (request: SigningRequest, caller: TlsPeer | undefined) => Promise<SignedCertificate>;

/** Throws `bad-request`. */
export function decodeSigningRequest(value: unknown): SigningRequest {
  const { request, agentId, introduction } = objectOf(value);
  if (typeof request !== "string" || typeof agentId !== "string") throw unreadable();
  if (introduction === undefined || introduction === null) return { request, agentId };
  const { node, token } = objectOf(introduction);
  if (typeof node !== "string" || typeof token !== "string") throw unreadable();
  return { request, agentId, introduction: { node, token } };
}

function objectOf(value: unknown): Readonly<Record<string, unknown>> {
  return (typeof value === "object" && value !== null ? value : {}) as Readonly<Record<string, unknown>>;
}

function unreadable(): KvorumError {
  return new KvorumError("bad-request", "Cannot read certificate request");
}
