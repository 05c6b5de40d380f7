/**
 * Maximum number of concurrent streams. Together with `MAX_STREAM_BUFFER_BYTES`, it limits the
 * leader's memory for streams to about 512 MiB.
 */
export const MAX_STREAMS = 512;
/**
 * Maximum bytes buffered in each direction of a stream. A sender blocks when the buffer is full.
 */
export const MAX_STREAM_BUFFER_BYTES = 256 * 1024;
/** Maximum time that a stream call blocks. It must be well below the RPC timeout. */
export const STREAM_LONG_POLL_TIMEOUT_MS = 10_000;
/**
 * If the client or node at one end of a stream makes no call for this long, the leader closes that
 * end.
 */
export const STREAM_IDLE_TIMEOUT_MS = 30_000;
/**
 * Interval at which the leader notifies a node again about a new stream, because gossip can lose a
 * notification.
 */
export const STREAM_NOTIFY_RETRY_INTERVAL_MS = 2_000;
export const MAX_STREAM_NOTIFY_ATTEMPTS = 10;
