import type { TlsPeer } from "../../lib/platform/index.ts";
import { KvorumError } from "../../lib/util/errors.ts";

/**
 * The RPC method that signs agent certificates. Unlike other methods, it is not listed in
 * `RPC_METHODS`, because it depends on the connection's TLS identity and cannot be forwarded.
 */
export const SIGN_CERTIFICATE_METHOD = "Certificate.Sign";
export const CERTIFICATE_SIGN_TIMEOUT_MS = 10_000;

/** A request for an agent certificate. */
export interface SigningRequest {
  /** A PKCS #10 signing request in PEM format. */
  readonly request: string;
  readonly agentId: string;
  /**
   * The node name and `auto_config` intro token of an agent that has not joined yet. If present,
   * the response also includes the agent's settings.
   */
  readonly introduction?: { readonly node: string; readonly token: string } | undefined;
}

/** A signed certificate and the CAs to trust, in PEM format. */
export interface SignedCertificate {
  readonly certificate: string;
  /** The CA certificates that the agent should trust. */
  readonly authorities: readonly string[];
  /** The agent's settings, for an `auto_config` request. */
  readonly settings?: Readonly<Record<string, unknown>>;
}

/**
 * Signs or rejects a CSR. `caller` is the connection's TLS identity, or `undefined` without
 * TLS.
 */
export type CertificateSigner = (
  request: SigningRequest,
  caller: TlsPeer | undefined,
) => Promise<SignedCertificate>;

/** Validates a signing request. Throws an error with code `bad-request` if it is malformed. */
export function decodeSigningRequest(value: unknown): SigningRequest {
  const { request, agentId, introduction } = asObject(value);
  if (typeof request !== "string" || typeof agentId !== "string") throw malformedRequestError();
  if (introduction === undefined || introduction === null) return { request, agentId };
  const { node, token } = asObject(introduction);
  if (typeof node !== "string" || typeof token !== "string") throw malformedRequestError();
  return { request, agentId, introduction: { node, token } };
}

function asObject(value: unknown): Readonly<Record<string, unknown>> {
  return (typeof value === "object" && value !== null ? value : {}) as Readonly<
    Record<string, unknown>
  >;
}

function malformedRequestError(): KvorumError {
  return new KvorumError("bad-request", "Cannot read certificate request");
}
