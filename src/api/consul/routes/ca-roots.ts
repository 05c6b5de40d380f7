import { X509Certificate } from "node:crypto";
import { writeJson } from "../../../lib/util/json.ts";

/** Encodes the CAs behind `auto_encrypt` certificates as `connect/ca/roots` does. */
export function writeCaRoots(certificates: readonly string[]): string {
  const roots = certificates.map((pem, position) => {
    const { fingerprint, subject } = new X509Certificate(pem);
    return { ID: fingerprint.toLowerCase(), Name: subject, RootCert: pem, Active: position === 0 };
  });
  return writeJson({ ActiveRootID: roots[0]?.ID ?? "", TrustDomain: "", Roots: roots });
}
