import type { X509Certificate } from "node:crypto";
import { getCertificateIssueTime, getCertificateLifetimeMs } from "../../../lib/pki/index.ts";
import { isImplausiblyOld } from "../../../lib/util/wall-time.ts";
import { AGENT_CERTIFICATE_LIFETIME_MS, CERTIFICATE_GRACE_PERIOD_MS } from "../limits.ts";

/** The shortest `--cert-expiry`, as in Swarm. */
const MIN_AGENT_CERTIFICATE_LIFETIME_MS = 3_600_000;

/**
 * Returns the lifetime of new certificates from a swarm's `NodeCertExpiry` (`--cert-expiry`), or
 * the default if that is missing or invalid.
 */
export function parseCertificateLifetimeMs(expiryNs: unknown): number {
  const ms =
    typeof expiryNs === "number" || typeof expiryNs === "bigint" ? Number(expiryNs) / 1e6 : 0;
  return ms >= MIN_AGENT_CERTIFICATE_LIFETIME_MS && ms <= 2 ** 63 / 1e6
    ? ms
    : AGENT_CERTIFICATE_LIFETIME_MS;
}

/**
 * Returns how long a node's certificate is still accepted after it expires. For a worker, this
 * grace period equals the certificate's lifetime, up to `CERTIFICATE_GRACE_PERIOD_MS`.
 *
 * A manager's grace period is unlimited. Otherwise, managers could reject each other's certificates
 * after a long outage or a wrong clock, and never elect a leader. This adds no risk, because a
 * manager already holds the CA key. A certificate from a clock that was far behind is also
 * accepted, because its age is unknown. Its node replaces it as soon as it connects.
 */
export function getCertificateGracePeriodMs(certificate: X509Certificate, now: number): number {
  const isManager = /^OU=swarm-manager$/m.test(certificate.subject);
  return isManager || isImplausiblyOld(getCertificateIssueTime(certificate), now)
    ? Number.POSITIVE_INFINITY
    : Math.min(getCertificateLifetimeMs(certificate), CERTIFICATE_GRACE_PERIOD_MS);
}
