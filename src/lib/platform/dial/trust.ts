import { constants } from "node:crypto";
import { createSecureContext, DEFAULT_CIPHERS, type SecureContext } from "node:tls";
import { systemAuthorities } from "./system-authorities.ts";
import type { TlsIdentity } from "./tls-identity.ts";

/**
 * Go knows none of the rules that OpenSSL adds to what is set: level 0 lets TLS 1.0 and 1.1, short keys and old signatures through wherever they are not
 * ruled out by name (SSL_CTX_set_security_level(3)).
 */
export const anyStrength = (ciphers: string): string => `${ciphers === "" ? DEFAULT_CIPHERS : ciphers}:@SECLEVEL=0`;

const NOBODY: TlsIdentity = { authorities: [], own: undefined, serverName: "" };
const contexts = new WeakMap<TlsIdentity, Promise<SecureContext>>();

/**
 * Whom to believe and what to show, ready for use, and made once: to take in the system's authorities needs some ten milliseconds of the loop. Without an
 * identity versions from TLS 1.0 on are taken, as Consul's checks do.
 */
export function trustOf(identity: TlsIdentity = NOBODY): Promise<SecureContext> {
  const made = contexts.get(identity) ?? contextOf(identity);
  contexts.set(identity, made);
  return made;
}

async function contextOf({ authorities, own, minVersion }: TlsIdentity): Promise<SecureContext> {
  const believed = authorities.length > 0 ? authorities.map((each) => Buffer.from(each)) : await systemAuthorities();
  return createSecureContext({
    ...(believed.length === 0 ? {} : { ca: [...believed] }), // without any, Node's own
    ...(own === undefined ? {} : { cert: Buffer.from(own.cert), key: Buffer.from(own.key) }),
    minVersion: minVersion ?? "TLSv1",
    ciphers: anyStrength(""),
    secureOptions: constants.SSL_OP_LEGACY_SERVER_CONNECT, // old servers cannot renegotiate safely, which nobody asks them to
    allowPartialTrustChain: true, // whoever is named as an authority is believed, whether a root or not
  });
}
