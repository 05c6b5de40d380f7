/** How often the resolver's configuration files are checked for changes. Same as Go. */
export const RESOLVER_CONFIG_CHECK_INTERVAL_MS = 5_000;
/**
 * Maximum numbers of name servers and search domains used from resolv.conf, as in libc
 * (resolv.conf(5)).
 */
export const MAX_NAME_SERVERS = 3;
export const MAX_SEARCH_DOMAINS = 32;

/**
 * Delay before the other address family is tried in parallel. Same as Go; RFC 8305 recommends 250
 * ms.
 */
export const CONNECT_FALLBACK_DELAY_MS = 300;
/** Minimum timeout per address, if that much time remains. Same as Go. */
export const MIN_PER_ADDRESS_TIMEOUT_MS = 2_000;

/** Maximum size of the headers in a proxy's CONNECT response. Only the status line is used. */
export const MAX_PROXY_RESPONSE_HEADER_BYTES = 64 * 1024;
