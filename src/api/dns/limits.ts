/** Maximum UDP response size if the client advertises no buffer size (RFC 1035 §2.3.4). */
export const UDP_DEFAULT_BYTES = 512;

/** Maximum UDP response size: the IP packet limit minus headers. Matches Consul. */
export const UDP_MAX_BYTES = 65_535 - 68;

/** Maximum TCP response size, limited by the two-byte length prefix. */
export const TCP_MAX_BYTES = 65_535;

/** The longest name, in bytes on the wire, and the longest label. RFC 1035 §2.3.4. */
export const NAME_MAX_BYTES = 255;
export const LABEL_MAX_BYTES = 63;

/** Largest offset that a compression pointer can reference (RFC 1035 §4.1.4). */
export const MAX_COMPRESSION_POINTER_OFFSET = 0x3fff;

/**
 * Maximum number of wire-format names to cache. This is enough for a few thousand nodes and uses a
 * few megabytes.
 */
export const MAX_CACHED_WIRE_NAMES = 8_192;

/** Responses from state older than this are counted as stale in metrics. Matches Consul. */
export const STALE_THRESHOLD_MS = 5_000;

/**
 * Maximum number of queries that can wait for a lookup. Each uses a few kilobytes. Further queries
 * are dropped and counted in the metrics, and clients retry them.
 */
export const MAX_PENDING_QUERIES = 4_096;

/** Maximum open connections, at about 10 KB each. Further connections are closed immediately. */
export const MAX_TCP_CONNECTIONS = 1_024;

/** Time slice shared by all connections before yielding to the event loop. */
export const TIME_SLICE_MS = 2;

/**
 * The server stops reading from a connection that has more than this many unsent bytes. The limit
 * fits two maximum-size responses.
 */
export const MAX_WRITE_BUFFER_BYTES = 2 * (TCP_MAX_BYTES + 2);

/**
 * Idle timeout of a TCP connection. A connection is idle while the client neither sends a complete
 * query nor reads response data. Consul's DNS library uses 8 s.
 */
export const CONNECTION_IDLE_MS = 10_000;

/**
 * Cache lifetime of shuffled responses. It is short because caching several shuffled copies is only
 * worthwhile for frequent queries.
 */
export const SHORT_CACHE_TTL_MS = 1_000;
/** Cache lifetime of other responses. They are cached if requested twice within this time. */
export const LONG_CACHE_TTL_MS = 10_000;
/** With `use_cache` and no `cache_max_age`, how long an answer that no server tracks is reused. */
export const DEFAULT_CACHE_MAX_AGE_MS = 1_000;

/**
 * Maximum concurrent queries to recursors, each of which holds a socket. Further queries get
 * SERVFAIL.
 */
export const MAX_CONCURRENT_RECURSIONS = 512;

/** Size of a message header (RFC 1035 §4.1.1). */
export const HEADER_BYTES = 12;

/**
 * How long a query waits for the servers before it gets the last answer. This leaves time to replace
 * one stalled server, and is below the 2 s after which many resolvers give up (RFC 8767 §5).
 */
export const LAST_ANSWER_DELAY_MS = 1_500;
/** The lower end of the range that RFC 8767 §5 suggests. */
export const MAX_LAST_ANSWER_AGE_MS = 24 * 3_600_000;
/** RFC 8767 §4 requires a TTL above 0. It is short, so that clients soon notice a recovery. */
export const LAST_ANSWER_TTL_S = 5;
