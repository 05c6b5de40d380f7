import { X509Certificate } from "node:crypto";
import { writeJson } from "../../../lib/util/json.ts";

/**
 * Encodes the CA certificates that sign `auto_encrypt` certificates, in the response format of
 * `connect/ca/roots`.
 */
export function encodeCaRoots(certificates: readonly string[]): string {
  const roots = certificates.map((pem, position) => {
    const { fingerprint, subject } = new X509Certificate(pem);
    return { ID: fingerprint.toLowerCase(), Name: subject, RootCert: pem, Active: position === 0 };
  });
  return writeJson({ ActiveRootID: roots[0]?.ID ?? "", TrustDomain: "", Roots: roots });
}
