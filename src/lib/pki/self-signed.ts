import { KeyObject, webcrypto } from "node:crypto";
import { CA_VALID_FROM_MS } from "./limits.ts";
import type { CertificateKeyPair } from "./types.ts";
import { signCertificate } from "./x509.ts";
import { ExtendedKeyUsage, ExtendedKeyUsageExtension } from "./x509-package.ts";

const ALGORITHMS = {
  ec: { name: "ECDSA", namedCurve: "P-256", hash: "SHA-256" },
  rsa: {
    name: "RSASSA-PKCS1-v1_5",
    modulusLength: 2048,
    publicExponent: Uint8Array.of(1, 0, 1),
    hash: "SHA-256",
  },
} as const;
/** The date that RFC 5280 §4.1.2.5 reserves for a certificate that does not expire. */
const NO_EXPIRY = "9999-12-31T23:59:59Z";

export type KeyType = keyof typeof ALGORITHMS;

export async function createSelfSigned(
  name: string,
  keyType: KeyType,
): Promise<CertificateKeyPair> {
  const algorithm = ALGORITHMS[keyType];
  const keys = await webcrypto.subtle.generateKey(algorithm, true, ["sign", "verify"]);
  const subject = [{ CN: [name] }];
  const certificate = await signCertificate({
    subject,
    issuer: subject,
    notBefore: new Date(CA_VALID_FROM_MS),
    notAfter: new Date(NO_EXPIRY),
    publicKey: keys.publicKey,
    signingKey: keys.privateKey,
    signingAlgorithm: algorithm,
    extensions: [new ExtendedKeyUsageExtension([ExtendedKeyUsage.serverAuth])],
  });
  const key = KeyObject.from(keys.privateKey).export({ type: "pkcs8", format: "pem" });
  return { certificate, key: String(key) };
}
