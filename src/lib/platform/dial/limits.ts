/** How often the files that say how names are looked up are looked at: Go's own number. */
export const NAME_FILES_CHECK_MS = 5_000;
/** Servers and domains of resolv.conf that count, as for the system's own library (resolv.conf(5)). */
export const NAME_SERVERS_MAX = 3;
export const NAME_SEARCH_MAX = 32;

/** After so long without a connection the addresses of the other family are tried besides. RFC 8305 asks for 250 ms; Go's own number. */
export const CONNECT_FALLBACK_MS = 300;
/** What each of several addresses has for itself at least, while there is as much time. Go's own number. */
export const CONNECT_SHARE_MIN_MS = 2_000;

/** The head of a proxy's answer to CONNECT, of which only the first line counts. */
export const PROXY_HEAD_MAX_BYTES = 64 * 1024;
