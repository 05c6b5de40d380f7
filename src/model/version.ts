/**
 * The Consul version that Kvorum is compatible with. Clients see it in `agent/self` and in the
 * catalog.
 */
export const CONSUL_VERSION = "1.8.7";
/** Kvorum's version, which must match `package.json`. A new data format needs a new version. */
export const KVORUM_VERSION = "0.10.0";
