/** Life of an authority: nobody wants to renew the trust of a whole cluster, so it is longer than a cluster's. Swarm's 20 years. */
export const AUTHORITY_YEARS = 20;
/** Certificates are valid from this long ago, since clocks differ. */
export const BACKDATED_MS = 3_600_000;
