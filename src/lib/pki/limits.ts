/**
 * Lifetime of a CA. It should outlast the cluster, because replacing the root of trust is
 * disruptive. Matches Swarm.
 */
export const CA_LIFETIME_YEARS = 20;
/** Certificates are backdated by this much to allow for clock skew. */
export const CERTIFICATE_BACKDATE_MS = 3_600_000;
