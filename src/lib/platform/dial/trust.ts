import { constants } from "node:crypto";
import { createSecureContext, DEFAULT_CIPHERS, type SecureContext } from "node:tls";
import { loadSystemCas } from "./system-cas.ts";
import type { TlsIdentity } from "./tls-identity.ts";

/**
 * Appends OpenSSL security level 0 to a cipher list, so that OpenSSL accepts the same peers as Go.
 * This allows TLS 1.0 and 1.1, short keys and old signature algorithms unless they are explicitly
 * excluded (SSL_CTX_set_security_level(3)).
 */
export const withSecurityLevelZero = (ciphers: string): string =>
  `${ciphers === "" ? DEFAULT_CIPHERS : ciphers}:@SECLEVEL=0`;

const DEFAULT_IDENTITY: TlsIdentity = { authorities: [], own: undefined, serverName: "" };
const contexts = new WeakMap<TlsIdentity, Promise<SecureContext>>();

/**
 * Returns the secure context for an identity. The result is cached, because loading the system CAs
 * blocks the event loop for about 10 ms. The default identity accepts TLS 1.0 and later, as
 * Consul's health checks do.
 */
export function getClientSecureContext(
  identity: TlsIdentity = DEFAULT_IDENTITY,
): Promise<SecureContext> {
  const context = contexts.get(identity) ?? buildSecureContext(identity);
  contexts.set(identity, context);
  return context;
}

async function buildSecureContext({
  authorities,
  own,
  minVersion,
}: TlsIdentity): Promise<SecureContext> {
  const trustedCas =
    authorities.length > 0 ? authorities.map((each) => Buffer.from(each)) : await loadSystemCas();
  return createSecureContext({
    // If no CAs were found, fall back to Node's bundled CAs.
    ...(trustedCas.length === 0 ? {} : { ca: [...trustedCas] }),
    ...(own === undefined ? {} : { cert: Buffer.from(own.cert), key: Buffer.from(own.key) }),
    minVersion: minVersion ?? "TLSv1",
    ciphers: withSecurityLevelZero(""),
    // Allow old servers without secure renegotiation. We never request renegotiation.
    secureOptions: constants.SSL_OP_LEGACY_SERVER_CONNECT,
    allowPartialTrustChain: true, // Trust every configured CA, including intermediates.
  });
}
