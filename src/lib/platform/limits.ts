/** The interval of the JSON metrics, as in Consul. */
export const METRICS_INTERVAL_MS = 10_000;

/**
 * Event-loop stalls longer than this threshold are reported. The threshold is one tenth of the
 * shortest election timeout.
 */
export const EVENT_LOOP_STALL_THRESHOLD_MS = 50;
/** Number of distinct causes of stalls that are logged per interval. */
export const STALL_LOG_LINES_PER_INTERVAL = 5;
export const STALL_LOG_INTERVAL_MS = 10_000;

/**
 * UDP receive buffer size, enough for a one-second stall in a gossip pool of 1,000 nodes. The
 * kernel may cap it.
 */
export const UDP_RECEIVE_BUFFER_BYTES = 2 * 1024 * 1024;
/** How long to keep reading output from a program's child processes after the program exits. */
export const PROCESS_OUTPUT_DRAIN_TIMEOUT_MS = 100;
/** Grace period between SIGTERM and SIGKILL. */
export const PROCESS_KILL_GRACE_PERIOD_MS = 2_000;
/**
 * Number of processes that a scan of /proc reads concurrently. This limit bounds the number of open
 * file descriptors.
 */
export const PROCESS_SCAN_CONCURRENCY = 32;
/** Maximum number of redirects to follow. Same as Go. */
export const MAX_HTTP_REDIRECTS = 10;
/** Maximum size of the response headers. Same as Go. */
export const MAX_HTTP_RESPONSE_HEADER_BYTES = 10 * 1024 * 1024;

/** Maximum telemetry datagram size, chosen to fit within the MTU. Same as Consul. */
export const TELEMETRY_DATAGRAM_BYTES = 1400;
/**
 * Maximum samples per 100 ms flush. Enough for about 40,000 requests per second with a few timers
 * each.
 */
export const TELEMETRY_SAMPLES_MAX = 20_000;
/** Delay before reconnecting to an unreachable sink. */
export const TELEMETRY_RETRY_MS = 1_000;
/** Maximum length of a Unix socket path (unix(7)). */
export const SOCKET_PATH_MAX_BYTES = 107;

/** Maximum time that long work runs per event-loop tick. Requests and heartbeats wait meanwhile. */
export const TIME_SLICE_MS = 5;
/** Time budget for small list reads in one event-loop tick. Further reads are deferred. */
export const LIST_BUDGET_MS = 10;
/**
 * While clients' writes are in progress, long work pauses for this multiple of the time that it has
 * used, within these bounds. It therefore keeps about a third of the time under constant writes.
 */
export const HOLD_FACTOR = 2;
export const MIN_HOLD_MS = 2;
export const MAX_HOLD_MS = 30;

/**
 * Maximum total size of the large request bodies that a process buffers. It allows 256 concurrent
 * writes of the largest default KV value.
 */
export const MAX_BUFFERED_BODY_BYTES = 128 * 1024 * 1024;
/** Bodies up to this size are always accepted, so that large ones cannot lock out other clients. */
export const SMALL_BODY_BYTES = 64 * 1024;
/** `InputQueue` pauses after a step of this duration, for a multiple of it, up to a maximum. */
export const LONG_INPUT_STEP_MS = 25;
export const INPUT_PAUSE_FACTOR = 2;
export const MAX_INPUT_PAUSE_MS = 1_000;

/**
 * Maximum disk space reserved for a LevelDB compaction, which copies its input tables before it
 * deletes them. The input is at most twelve memtables and the 10 MiB of level 1, plus some overrun.
 */
export const MAX_LOG_COMPACTION_BYTES = 64 * 1024 * 1024;
