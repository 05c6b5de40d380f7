import { X509Certificate } from "node:crypto";
import { CERTIFICATE_BACKDATE_MS } from "./limits.ts";

/** Returns the lifetime of a cluster-issued certificate, excluding the backdating. */
export function getCertificateLifetimeMs({ validFrom, validTo }: X509Certificate): number {
  return Date.parse(validTo) - Date.parse(validFrom) - CERTIFICATE_BACKDATE_MS;
}

/**
 * Reports whether a certificate is past half its lifetime and should be renewed. `now` is Unix time
 * in milliseconds.
 */
export function isRenewalDue(certificate: string, now: number): boolean {
  const parsed = new X509Certificate(certificate);
  return now > Date.parse(parsed.validTo) - getCertificateLifetimeMs(parsed) / 2;
}

/** Reports whether a certificate has expired. */
export function isCertificateExpired(certificate: string, now: number): boolean {
  return now >= Date.parse(new X509Certificate(certificate).validTo);
}
