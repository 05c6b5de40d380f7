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
 * Delays between successive probes of a half-closed connection. Detecting a disconnect takes two
 * probes: the first triggers a reset, and the second fails once that reset has arrived.
 */
export const HALF_OPEN_PROBE_DELAYS_MS = [20, 10, 100, 1_000, 10_000, 60_000] as const;

/**
 * Maximum size of a JSON body: ample for any registration or query, but small enough to parse in
 * one event-loop tick.
 */
export const MAX_JSON_BYTES = 2 * 1024 * 1024;

/**
 * A KV value that is sent with chunked encoding may be up to this many times the KV size limit.
 * Consul also lets such values exceed the limit, but a cap is needed because the value is held in
 * memory.
 */
export const CHUNKED_BODY_LIMIT_MULTIPLIER = 4;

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

/** A connection that was used more recently may have its next request on the way. */
export const MIN_EVICTION_IDLE_MS = 1_000;
/** Excess connections that wait for their 429, and for how long. Others are closed at once. */
export const MAX_REFUSED_CONNECTIONS = 512;
export const REFUSAL_TIMEOUT_MS = 5_000;

/** How often the state of disconnected clients is pruned. */
export const CLIENT_PRUNE_INTERVAL_MS = 10_000;

/**
 * Maximum number of unsent bytes that a streaming response buffers for a slow client, not counting
 * the largest pending write.
 */
export const MAX_STREAM_BACKLOG_BYTES = 512 * 1024;
/** How often `agent/monitor` tries to report dropped lines to a client that is behind. */
export const DROPPED_LOG_REPORT_INTERVAL_MS = 1_000;
/** Pipelined requests that may wait on one connection before the server stops reading from it. */
export const MAX_PIPELINED_REQUESTS = 128;
/** Default TLS handshake timeout. It matches Node's default. */
export const DEFAULT_HANDSHAKE_TIMEOUT_MS = 120_000;

/** Grace period for in-flight requests at shutdown, after which their connections are destroyed. */
export const SHUTDOWN_GRACE_PERIOD_MS = 1_000;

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
/** Unsent response bytes above which the fast path stops reading from a connection. */
export const FAST_PATH_MAX_UNSENT_BYTES = 1024 * 1024;

/**
 * Maximum size of an event request body. Gossip separately rejects payloads over about 400 bytes,
 * with Consul's message.
 */
export const MAX_EVENT_BODY_BYTES = 512 * 1024;

/**
 * Default duration of a CPU profile, as in Go. The duration is capped because the profile is held
 * in memory.
 */
export const DEFAULT_CPU_PROFILE_SECONDS = 30;
export const MAX_CPU_PROFILE_SECONDS = 120;

/** Default number of events in a journal response. */
export const DEFAULT_JOURNAL_PAGE_SIZE = 200;
export const MAX_JOURNAL_PAGE_SIZE = 5_000;
/**
 * Page size for clients that stream the journal. It exceeds the journal's capacity so that a page
 * is never truncated, which would drop the oldest events.
 */
export const JOURNAL_FOLLOW_PAGE_SIZE = 1_000_000;
/** Interval between heartbeats on an idle stream, which tell the client that the agent is alive. */
export const STREAM_HEARTBEAT_MS = 5_000;
/** Maximum number of watches per stream. Their paths must fit in the request head. */
export const MAX_WATCHES_PER_STREAM = 4_096;
/**
 * Maximum number of characters in a batch of events. Without this limit, a batch with thousands of
 * large responses could exceed the maximum string length.
 */
export const MAX_EVENT_BATCH_CHARS = 256 * 1024 * 1024;
/**
 * Maximum number of watches in a resumable stream. The limit is low because each event ID contains
 * the index of every watch.
 */
export const MAX_RESUMABLE_WATCHES = 32;
/**
 * Delay before a watch repeats a query that returned no change. After an error, such as a missing
 * leader, `WATCH_ERROR_RETRY_MS` applies instead.
 */
export const WATCH_REQUERY_DELAY_MS = 100;
export const WATCH_ERROR_RETRY_MS = 1_000;
/** Default time that the Raft trace endpoint waits for a write to occur. */
export const DEFAULT_TRACE_TIMEOUT_MS = 2_000;
/** Default number of rows in a list response for the web UI. */
export const DEFAULT_UI_LIST_ROWS = 100;
export const MAX_UI_LIST_ROWS = 1_000;
/** Minimum time between two warnings about ignored query parameters. */
export const IGNORED_OPTION_LOG_INTERVAL_MS = 60_000;
/** Interval at which a request that exports or imports a volume asks the leader for its state. */
export const TRANSFER_POLL_INTERVAL_MS = 100;
