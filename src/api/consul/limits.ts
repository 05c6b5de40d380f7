/**
 * Maximum size of the request line and headers, which include the key. Consul allows 1 MiB; the
 * longest keys seen in practice are under 2 KiB.
 */
export const MAX_REQUEST_HEADER_BYTES = 256 * 1024;

/**
 * Timeout for receiving a request head. It does not apply to a connection that has sent nothing,
 * because clients keep spare connections open.
 */
export const READ_HEADER_TIMEOUT_MS = 60_000;

/**
 * Timeout for receiving a whole request, excluding the time to respond. It must allow a snapshot
 * upload of several gigabytes.
 */
export const REQUEST_TIMEOUT_MS = 30 * 60_000;

/** How often the head and request timeouts are checked. */
export const TIMEOUT_CHECK_INTERVAL_MS = 5_000;

/**
 * Maximum size of a JSON body: ample for any registration or query, but small enough to parse in
 * one event-loop tick.
 */
export const MAX_JSON_BYTES = 2 * 1024 * 1024;

/**
 * Maximum number of bytes to read and discard from a rejected request body before closing the
 * connection. Draining the body lets the client see the response instead of a TCP reset. Go uses
 * 256 KiB.
 */
export const MAX_BODY_DRAIN_BYTES = 4 * 1024 * 1024;

/** Larger bodies are compressed in the thread pool. Compressing 16 KiB takes about 0.3 ms. */
export const MAX_SYNC_GZIP_BYTES = 16 * 1024;

/** How often a client's traffic is counted when a byte limit is set. */
export const TRAFFIC_ACCOUNTING_INTERVAL_MS = 100;

/** How often the state of disconnected clients is pruned. */
export const CLIENT_PRUNE_INTERVAL_MS = 10_000;

/**
 * Maximum size of the cache of KV list responses, including compressed copies. It fits about ten
 * lists of 1,000 keys.
 */
export const KV_LIST_CACHE_MAX_BYTES = 8 * 1024 * 1024;

/**
 * A list that is already in memory is streamed if it has more rows than this: in general, and for
 * keys, which are cheaper to encode. Both match the largest list that a server returns whole.
 */
export const MAX_WHOLE_LIST_ROWS = 1_024;
export const MAX_WHOLE_KEY_LIST_ROWS = 8_192;
/** Rows of such a list that are encoded in one step. */
export const ROWS_PER_LIST_PAGE = 128;

/**
 * Maximum size of a request head on the fast path. Typical API clients send a few hundred bytes.
 */
export const FAST_PATH_MAX_HEADER_BYTES = 4096;
/**
 * Maximum size of a body that the fast path writes as a string, which saves allocating a buffer. A
 * socket copies a string on every write, so a larger response is encoded once and then reused.
 */
export const MAX_STRING_RESPONSE_BYTES = 1024;

/** Bytes of pipelined requests that may wait before the server stops reading their connection. */
export const MAX_PIPELINED_BYTES = 64 * 1024;

/** Interval between heartbeats on an idle stream, which tell the client that the agent is alive. */
export const STREAM_HEARTBEAT_MS = 5_000;
/** Maximum number of watches per stream. Their paths must fit in the request head. */
export const MAX_WATCHES_PER_STREAM = 4_096;
/**
 * Maximum number of watches in a resumable stream. The limit is low because each event ID contains
 * the index of every watch.
 */
export const MAX_RESUMABLE_WATCHES = 32;
