/**
 * Maximum number of concurrent inbound streams. The limit leaves room for 100 joins and 100 pings,
 * but keeps a connection flood from exhausting file descriptors.
 */
export const MAX_INBOUND_STREAMS = 256;
/** Maximum concurrent push/pulls in each direction. Matches memberlist. */
export const MAX_CONCURRENT_PUSH_PULLS = 128;
/** Maximum total bytes buffered for inbound streams. */
export const MAX_INBOUND_STREAM_BUFFER_BYTES = 64 * 1024 * 1024;
/**
 * Maximum size of a user message received over TCP. The supported Serf versions never send user
 * messages over TCP.
 */
export const MAX_TCP_USER_MESSAGE_BYTES = 64 * 1024;
/** Memberlist's limit for node metadata, which holds the encoded tags. */
export const MAX_NODE_METADATA_BYTES = 512;
/** Serf's default limit for an event's name plus payload. */
export const DEFAULT_MAX_EVENT_BYTES = 512;
/** Serf's size limits for an encoded query and response. */
export const QUERY_BYTES_MAX = 1024;
export const QUERY_RESPONSE_MAX_BYTES = 1024;
/** Serf's maximum relay factor. */
export const RELAY_FACTOR_MAX = 5;
/**
 * Maximum number of buffered responses per query. The limit is more than twice the member count of
 * the largest known pools.
 */
export const MAX_RESPONSES_PER_QUERY = 16_384;
/** Maximum concurrent outgoing queries. */
export const MAX_CONCURRENT_QUERIES = 1024;
/**
 * Maximum number of queued items per listener. On overflow, the oldest items are dropped and
 * counted. Listeners recover by resynchronizing periodically.
 */
export const MAX_LISTENER_QUEUE_LENGTH = 4096;
/**
 * Maximum number of event names that get a separate counter. Bounds metric cardinality, since names
 * come from the network.
 */
export const MAX_EVENT_METRIC_CARDINALITY = 64;
/** Maximum log lines of one kind per window. The rest are summarized in one line. */
export const LOG_RATE_LIMIT_LINES = 5;
export const LOG_RATE_LIMIT_WINDOW_MS = 10_000;
/**
 * Maximum event-loop ticks spent draining datagrams after a stall, at about 32 datagrams per tick.
 */
export const MAX_UDP_BACKLOG_DRAIN_TICKS = 64;
/**
 * Thresholds for detecting an event-loop stall. A late timer counts as a stall if the delay exceeds
 * both `MIN_EVENT_LOOP_STALL_MS` and `STALL_TO_PROBE_TIMEOUT_RATIO` of the probe timeout. Shorter
 * delays cannot cause false suspicions.
 */
export const MIN_EVENT_LOOP_STALL_MS = 50;
export const STALL_TO_PROBE_TIMEOUT_RATIO = 0.25;
/** Maximum time to wait for a leave broadcast. Matches Serf's broadcast timeout. */
export const BROADCAST_TIMEOUT_MS = 5_000;
/**
 * Maximum time to wait after a leave broadcast, so that it can reach all members. Small pools wait
 * less. Matches Consul's `LeavePropagateDelay`.
 */
export const LEAVE_PROPAGATE_DELAY_MS = 3_000;
/** Minimum datagram size for compression. */
export const MIN_COMPRESSION_BYTES = 128;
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
/** Maximum attempts to find an ephemeral port that is free for both UDP and TCP. */
export const MAX_PORT_BIND_ATTEMPTS = 16;

/** Interval between attempts to reconnect to failed members. Matches Serf. */
export const RECONNECT_INTERVAL_MS = 30_000;
