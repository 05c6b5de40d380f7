import type { CaInfo } from "./types.ts";

type Issuer = typeof import("./issuer.ts");

/** Creates a self-signed CA with `name` as its common name. `now` is Unix time in milliseconds. */
export const createCa = loadOnCall("createCa");

/**
 * Signs the certificate of `other` with `ca`. A peer that trusts only `ca` then accepts
 * certificates issued by `other`, provided that their chain includes the returned certificate.
 */
export const crossSign = loadOnCall("crossSign");

/** Issues a certificate and key for both TLS server and client authentication. */
export const issueCertificate = loadOnCall("issueCertificate");

/** Creates a self-signed server certificate that is valid for no host and never expires. */
export const createSelfSigned = loadOnCall("createSelfSigned");

/** Generates a private key in PEM format. */
export const createPrivateKey = loadOnCall("createPrivateKey");

/** Returns a certificate's ID for ACME (RFC 9773 §4.1), unless it lacks an authority key ID. */
export const getRenewalId = loadOnCall("getRenewalId");

/** Generates a private key and a certificate signing request for it and for any DNS names. */
export const createCsr = loadOnCall("createCsr");

/**
 * Signs a certificate signing request. Only its public key is used; the CA sets all other fields.
 * Rejects with code `bad-request` if it is invalid.
 */
export const signCsr = loadOnCall("signCsr");

/** Creates a CA with Consul's certificate profile, for `tls ca create`. */
export const createAgentCa = loadOnCall("createAgentCa");

/**
 * Issues a certificate for `tls cert create`. Rejects with code `config` if the CA key is unusable.
 */
export const issueAgentCertificate = loadOnCall("issueAgentCertificate");

let cachedInfo: CaInfo | undefined;

/** Parses a PEM-encoded CA certificate. */
export async function parseCaInfo(certificate: string): Promise<CaInfo> {
  // Cache the last result, because the same cluster CA certificate is parsed repeatedly.
  if (cachedInfo?.certificate !== certificate)
    cachedInfo = (await loadX509()).parseCaInfo(certificate);
  return cachedInfo;
}

/** Loads the X.509 library lazily, because most agents start without creating a certificate. */
function loadX509(): Promise<Issuer> {
  return import("./issuer.ts");
}

/** Returns a function that loads the library, and then calls its function of this name. */
function loadOnCall<Name extends keyof Issuer>(
  name: Name,
): (...args: Parameters<Issuer[Name]>) => Promise<Awaited<ReturnType<Issuer[Name]>>> {
  return async (...args) => Reflect.apply((await loadX509())[name], undefined, args);
}
