/** kubectl sends at most 32 KiB per message, but client libraries may send a whole file. */
export const MAX_MESSAGE_BYTES = 4 * 1024 * 1024;
/** Pings reveal a client that has gone while the server is not reading from it. */
export const PING_INTERVAL_MS = 15_000;
/** kubectl's frames carry at most 32 KiB. */
export const MAX_SPDY_DATA_BYTES = 1024 * 1024;
/** Also bounds the decompressed headers, to about 1 MiB. */
export const MAX_SPDY_CONTROL_BYTES = 1024;
/** Maximum number of concurrent connections in one port-forward session. */
export const MAX_FORWARDED_CONNECTIONS = 256;
