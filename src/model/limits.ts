/** Defaults of `default_query_time` and `max_query_time`. They match Consul. */
export const DEFAULT_QUERY_WAIT_MS = 300_000;
export const DEFAULT_MAX_QUERY_WAIT_MS = 600_000;
/**
 * Waits are extended by a random jitter of up to 1/16, as in Consul, so that clients do not return
 * in lockstep.
 */
export const WAIT_JITTER_DIVISOR = 16;
/** The timeout of a blocking call is extended by this multiple of its wait, to cover the jitter. */
export const WAIT_TIMEOUT_FACTOR: number = 1 + 1 / WAIT_JITTER_DIVISOR;
/**
 * Maximum rows of a DNS lookup that is read and processed synchronously, which takes a few
 * milliseconds. A larger lookup runs in time slices.
 */
export const MAX_SMALL_LOOKUP_ROWS = 2_048;
/** Consul's limits for the metadata of a node or service. */
export const MAX_META_PAIRS = 64;
export const MAX_META_KEY_LENGTH = 128;
export const MAX_META_VALUE_LENGTH = 512;
/** Highest TCP or UDP port. */
export const MAX_PORT = 65_535;
