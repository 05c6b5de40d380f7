import type { AgentCaRequest, AgentCertificateRequest } from "./agent-certificates.ts";
import type { KeyType } from "./self-signed.ts";
import type {
  CaInfo,
  CertificateAuthority,
  CertificateIssueRequest,
  CertificateKeyPair,
  CertificateRequest,
} from "./types.ts";

/** Creates a self-signed CA with `name` as its common name. `now` is Unix time in milliseconds. */
export async function createCa(name: string, now: number): Promise<CertificateAuthority> {
  return (await loadX509()).createCa(name, now);
}

/**
 * Signs the certificate of `other` with `ca`. A peer that trusts only `ca` then accepts
 * certificates issued by `other`, provided that their chain includes the returned certificate.
 */
export async function crossSign(
  ca: CertificateAuthority,
  other: CertificateAuthority,
): Promise<string> {
  return (await loadX509()).crossSign(ca, other);
}

/** Issues a certificate and key for both TLS server and client authentication. */
export async function issueCertificate(
  ca: CertificateAuthority,
  request: CertificateIssueRequest,
): Promise<CertificateKeyPair> {
  return (await loadX509()).issueCertificate(ca, request);
}

/** Creates a self-signed server certificate that is valid for no host and never expires. */
export async function createSelfSigned(
  name: string,
  keyType: KeyType,
): Promise<CertificateKeyPair> {
  return (await loadX509()).createSelfSigned(name, keyType);
}

/** Generates a private key in PEM format. */
export async function createPrivateKey(): Promise<string> {
  return (await loadX509()).createPrivateKey();
}

/** Returns a certificate's ID for ACME (RFC 9773 §4.1), unless it lacks an authority key ID. */
export async function getRenewalId(pem: string): Promise<string | undefined> {
  return (await loadX509()).getRenewalId(pem);
}

/** Generates a private key and a certificate signing request for it and for any DNS names. */
export async function createCsr(hosts: readonly string[] = []): Promise<CertificateRequest> {
  return (await loadX509()).createCsr(hosts);
}

/**
 * Signs a certificate signing request. Only its public key is used; the CA sets all other fields.
 * Rejects with code `bad-request` if it is invalid.
 */
export async function signCsr(
  ca: CertificateAuthority,
  request: string,
  fields: CertificateIssueRequest,
): Promise<string> {
  return (await loadX509()).signCsr(ca, request, fields);
}

/** Creates a CA with Consul's certificate profile, for `tls ca create`. */
export async function createAgentCa(request: AgentCaRequest): Promise<CertificateAuthority> {
  return (await loadX509()).createAgentCa(request);
}

/**
 * Issues a certificate for `tls cert create`. Rejects with code `config` if the CA key is unusable.
 */
export async function issueAgentCertificate(
  ca: CertificateAuthority,
  request: AgentCertificateRequest,
): Promise<CertificateKeyPair> {
  return (await loadX509()).issueAgentCertificate(ca, request);
}

let cachedInfo: CaInfo | undefined;

/** Parses a PEM-encoded CA certificate. */
export async function parseCaInfo(certificate: string): Promise<CaInfo> {
  // Cache the last result, because the same cluster CA certificate is parsed repeatedly.
  if (cachedInfo?.certificate !== certificate)
    cachedInfo = (await loadX509()).parseCaInfo(certificate);
  return cachedInfo;
}

/** Loads the X.509 library lazily, because most agents start without creating a certificate. */
function loadX509(): Promise<typeof import("./issuer.ts")> {
  return import("./issuer.ts");
}
