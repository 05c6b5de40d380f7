import { X509Certificate } from "node:crypto";
import { CERTIFICATE_BACKDATE_MS, MAX_RENEWAL_AGE_MS } from "./limits.ts";

/** Returns the lifetime of a cluster-issued certificate, excluding the backdating. */
export function getCertificateLifetimeMs({ validFrom, validTo }: X509Certificate): number {
  return Date.parse(validTo) - Date.parse(validFrom) - CERTIFICATE_BACKDATE_MS;
}

/** Returns the Unix time in milliseconds at which the cluster issued a certificate. */
export function getCertificateIssueTime({ validFrom }: X509Certificate): number {
  return Date.parse(validFrom) + CERTIFICATE_BACKDATE_MS;
}

/**
 * Reports whether a certificate should be renewed, because it is past half its lifetime or was
 * issued by a clock that was ahead. `now` is Unix time in milliseconds.
 */
export function isRenewalDue(certificate: string, now: number): boolean {
  const parsed = new X509Certificate(certificate);
  const ageMs = now - getCertificateIssueTime(parsed);
  const dueMs = Math.min(getCertificateLifetimeMs(parsed) / 2, MAX_RENEWAL_AGE_MS);
  return ageMs < -CERTIFICATE_BACKDATE_MS || ageMs > dueMs;
}

/** Reports whether a certificate has expired. */
export function isCertificateExpired(certificate: string, now: number): boolean {
  return now >= Date.parse(new X509Certificate(certificate).validTo);
}

/** Returns the start and the end of a certificate's validity as Unix times in milliseconds. */
export function getValidityPeriod({ validFrom, validTo }: X509Certificate): {
  readonly from: number;
  readonly to: number;
} {
  return { from: Date.parse(validFrom), to: Date.parse(validTo) };
}
