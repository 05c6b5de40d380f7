/**
 * Maximum number of concurrent inbound streams. The limit leaves room for 100 joins and 100 pings,
 * but keeps a connection flood from exhausting file descriptors.
 */
export const MAX_INBOUND_STREAMS = 256;
/** Maximum concurrent push/pulls in each direction. Matches memberlist. */
export const MAX_CONCURRENT_PUSH_PULLS = 128;
/** Maximum total bytes buffered for inbound streams. */
export const MAX_INBOUND_STREAM_BUFFER_BYTES = 64 * 1024 * 1024;
/** Serf's default limit for an event's name plus payload. */
export const DEFAULT_MAX_EVENT_BYTES = 512;
/** Serf's size limits for an encoded query and response. */
export const QUERY_BYTES_MAX = 1024;
export const QUERY_RESPONSE_MAX_BYTES = 1024;
/** Maximum addresses that one join tries concurrently. */
export const JOIN_CONCURRENCY = 16;
/**
 * Minimum interval between Serf snapshot writes. The snapshot file is compacted when it exceeds
 * both `SNAPSHOT_COMPACT_THRESHOLD_BYTES` and `SNAPSHOT_BYTES_PER_MEMBER` times the member count.
 */
export const SNAPSHOT_FLUSH_INTERVAL_MS = 500;
export const SNAPSHOT_COMPACT_THRESHOLD_BYTES = 128 * 1024;
export const SNAPSHOT_BYTES_PER_MEMBER = 256;
/** Maximum size of a Serf snapshot file. A larger file is treated as invalid. */
export const SNAPSHOT_BYTES_MAX = 64 * 1024 * 1024;
