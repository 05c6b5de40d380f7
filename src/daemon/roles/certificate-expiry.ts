import type { X509Certificate } from "node:crypto";
import { lifetimeMs } from "../../lib/pki/index.ts";
import { agentCertificateMs, certificateGraceMs, minAgentCertificateMs } from "./limits.ts";

/** Lifetime of new certificates for a swarm's `NodeCertExpiry` (`--cert-expiry`). The default applies where that is missing or invalid. */
export function certificateLifeMs(expiryNs: unknown): number {
  const ms = typeof expiryNs === "number" || typeof expiryNs === "bigint" ? Number(expiryNs) / 1e6 : 0;
  return ms >= minAgentCertificateMs && ms <= 2 ** 63 / 1e6 ? ms : agentCertificateMs;
}

/**
 * How long a node's certificate is still accepted after its expiry. A worker gets one more lifetime. A manager always gets the maximum: it holds the
 * authority's key anyway, and managers that refuse each other after an outage could never elect a leader again.
 */
export function swarmGraceMs(certificate: X509Certificate): number {
  return /^OU=swarm-manager$/m.test(certificate.subject) ? certificateGraceMs : Math.min(lifetimeMs(certificate), certificateGraceMs);
}
