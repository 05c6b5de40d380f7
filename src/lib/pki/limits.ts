/**
 * Lifetime of a CA. It should outlast the cluster, because replacing the root of trust is
 * disruptive. Matches Swarm.
 */
export const CA_LIFETIME_YEARS = 20;
/** Certificates are backdated by this much to allow for clock skew. */
export const CERTIFICATE_BACKDATE_MS = 3_600_000;
/**
 * Start of every CA certificate's validity: the year 1970. A CA then stays usable if the clock was
 * ahead when it was created, or is behind later.
 */
export const CA_VALID_FROM_MS = 0;
/** Age at which a certificate is renewed at the latest, whatever its lifetime. */
export const MAX_RENEWAL_AGE_MS = 365 * 86_400_000;
