/** With the buffer limit, bounds the leader's memory for streams to about 512 MiB. */
export const MAX_STREAMS = 512;
/** A sender waits while this much is buffered in its direction. */
export const MAX_STREAM_BUFFER_BYTES = 256 * 1024;
/** Maximum size of a request as JSON. Linux limits a single argument to 128 KiB. */
export const MAX_STREAM_REQUEST_LENGTH = 256 * 1024;
/** How long a call waits, which must be well below the RPC timeout. */
export const STREAM_POLL_MS = 10_000;
/** An end that makes no call for this long is closed. */
export const STREAM_IDLE_TIMEOUT_MS = 30_000;
/** Gossip can lose a notification, so a stream is offered repeatedly. */
export const STREAM_OFFER_INTERVAL_MS = 2_000;
export const STREAM_OFFER_ATTEMPTS = 10;
