/**
 * Maximum size of a WebSocket message. kubectl sends at most 32 KiB per message, but client
 * libraries may send a whole file.
 */
export const MAX_MESSAGE_BYTES = 4 * 1024 * 1024;
/**
 * Interval between WebSocket pings. Pings detect a disconnected client even while the server is not
 * reading from the connection.
 */
export const PING_INTERVAL_MS = 15_000;
/** Maximum size of a SPDY data frame. kubectl sends at most 32 KiB per frame. */
export const MAX_SPDY_DATA_BYTES = 1024 * 1024;
/**
 * Maximum size of a SPDY control frame. This also limits the decompressed headers to about 1 MiB.
 */
export const MAX_SPDY_CONTROL_BYTES = 1024;
/** Maximum number of concurrent connections in one port-forward session. */
export const MAX_FORWARDED_CONNECTIONS = 256;
