/**
 * The Consul version that Kvorum is compatible with. Clients see it in `agent/self` and in the
 * catalog.
 */
export const consulVersion = "1.8.7";
/** Kvorum's version, which must match `package.json`. */
export const version = "0.1.0";
