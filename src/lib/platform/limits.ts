/**
 * Size of the random byte pool. Fetching a page from the system costs about the same as fetching 16
 * bytes.
 */
export const RANDOM_POOL_BYTES = 4096;

/** Idle time before the first TCP keepalive probe, and the interval between probes. Same as Go. */
export const TCP_KEEPALIVE_INTERVAL_MS = 15_000;
/**
 * Unanswered probes before a connection is dropped. This allows five minutes for the network to
 * recover.
 */
export const KEEPALIVE_PROBES = 20;
/**
 * Idle time before the first probe when only Node's keepalive setting is available. Node then sends
 * ten probes, one second apart.
 */
export const KEEPALIVE_FALLBACK_IDLE_MS = 290_000;

/**
 * Maximum number of connections waiting for `accept`. Ten thousand clients may reconnect
 * simultaneously after a restart. The kernel may cap this value.
 */
export const LISTEN_BACKLOG = 4096;

/**
 * Bytes that a connection buffers before `write` returns false. Holds a few of the largest Raft
 * batches.
 */
export const SEND_HIGH_WATER_BYTES = 256 * 1024;

/** The interval of the JSON metrics, as in Consul. */
export const METRICS_INTERVAL_MS = 10_000;

/** Length of the time window over which Prometheus quantiles are computed. */
export const QUANTILE_WINDOW_SECONDS = 60;

/** Maximum observations stored per series for quantiles. Beyond this, a random sample is stored. */
export const MAX_QUANTILE_SAMPLES = 512;

/**
 * Event-loop stalls longer than this threshold are reported. The threshold is one tenth of the
 * shortest election timeout.
 */
export const EVENT_LOOP_STALL_THRESHOLD_MS = 50;
/** A stall of this length can cause an election, and is logged as a warning whatever its cause. */
export const SEVERE_STALL_MS = 500;
/** Shorter event-loop ticks are normal, and are not recorded in the stall metrics. */
export const MIN_RECORDED_STALL_MS = 10;
/** Shorter activities are not candidates for the cause of a stall, which keeps marks cheap. */
export const MIN_ATTRIBUTED_ACTIVITY_MS = 1;
/** Window of the gauges of the longest stall. It covers Prometheus's default scrape interval. */
export const LONGEST_STALL_WINDOW_MS = 60_000;
/** After this many ticks within one interval, the next sample is taken by a timer. */
export const MAX_TICK_SAMPLES_PER_INTERVAL = 8;
export const BUSY_LOOP_SAMPLE_INTERVAL_MS = 10;
/** The timer keeps taking the samples while each of its intervals has this much work. */
export const MIN_BUSY_MS_PER_INTERVAL = 0.5;
/**
 * Ticks are sampled for this long after the last marked activity, which covers its continuations.
 */
export const SAMPLER_PARK_DELAY_MS = 250;
/** With more ticks than this between two polls, their total time is not taken for a stall. */
export const MAX_PARKED_TICKS = 64;
/** Number of distinct causes of stalls that are logged per interval. */
export const STALL_LOG_LINES_PER_INTERVAL = 5;
export const STALL_LOG_INTERVAL_MS = 10_000;

/**
 * Interval between event-loop lag probes. At one second, the probe shares its wakeup with the other
 * periodic tasks. Raft and gossip detect stalls with their own timers.
 */
export const EVENT_LOOP_PROBE_INTERVAL_MS = 1_000;

/**
 * Interval at which this process checks whether it was paused, so that failure detectors do not
 * blame peers for a local stall.
 */
export const PROCESS_PAUSE_PROBE_INTERVAL_MS = 500;

/**
 * UDP receive buffer size, enough for a one-second stall in a gossip pool of 1,000 nodes. The
 * kernel may cap it.
 */
export const UDP_RECEIVE_BUFFER_BYTES = 2 * 1024 * 1024;
/** How long to keep reading output from a program's child processes after the program exits. */
export const PROCESS_OUTPUT_DRAIN_TIMEOUT_MS = 100;
/** Grace period between SIGTERM and SIGKILL. */
export const PROCESS_KILL_GRACE_PERIOD_MS = 2_000;
/** Timeout and poll interval for a cgroup to become empty after its processes are killed. */
export const CGROUP_EMPTY_TIMEOUT_MS = 2_000;
export const CGROUP_POLL_INTERVAL_MS = 5;
/** Poll interval for processes that are not our children and therefore emit no exit event. */
export const DETACHED_PROCESS_POLL_INTERVAL_MS = 250;
/** Timeout for killed processes to exit. Only a process in uninterruptible sleep takes longer. */
export const PROCESS_TREE_KILL_TIMEOUT_MS = 10_000;
/** Timeout for a task's log writers to drain their pipes. */
export const LOG_DRAIN_TIMEOUT_MS = 10_000;
/**
 * Number of processes that a scan of /proc reads concurrently. This limit bounds the number of open
 * file descriptors.
 */
export const PROCESS_SCAN_CONCURRENCY = 32;
/** Maximum number of redirects to follow. Same as Go. */
export const MAX_HTTP_REDIRECTS = 10;
/** Maximum size of the response headers. Same as Go. */
export const MAX_HTTP_RESPONSE_HEADER_BYTES = 10 * 1024 * 1024;
/** Maximum size of a received message. Same as grpc-go, whose error message includes the number. */
export const GRPC_REPLY_MAX_BYTES = 4 * 1024 * 1024;

/** How long a starting process waits for the previous holder of the data directory lock to exit. */
export const LOCK_HOLDER_EXIT_TIMEOUT_MS = 1_000;
/** Poll interval while waiting for the lock holder to exit. */
export const LOCK_HOLDER_POLL_INTERVAL_MS = 50;

/** How often metrics are flushed to external sinks. Same as Consul. */
export const TELEMETRY_FLUSH_INTERVAL_MS = 100;
/** Maximum telemetry datagram size, chosen to fit within the MTU. Same as Consul. */
export const TELEMETRY_DATAGRAM_BYTES = 1400;
/**
 * Maximum number of series of each metric type per flush. The limit is about ten times the number
 * of series that an agent normally has.
 */
export const TELEMETRY_SERIES_MAX = 10_000;
/**
 * Maximum samples per 100 ms flush. Enough for about 40,000 requests per second with a few timers
 * each.
 */
export const TELEMETRY_SAMPLES_MAX = 20_000;
/** Maximum bytes buffered for a sink that is not reading. */
export const TELEMETRY_BACKLOG_BYTES = 1024 * 1024;
export const TELEMETRY_CONNECT_TIMEOUT_MS = 2_000;
/** Delay before reconnecting to an unreachable sink. */
export const TELEMETRY_RETRY_MS = 1_000;
/** Maximum length of a Unix socket path (unix(7)). */
export const SOCKET_PATH_MAX_BYTES = 107;
/**
 * How long to wait for a standby server to release its Unix socket. A timeout is needed because the
 * socket may belong to an unrelated process that never responds.
 */
export const SOCKET_HANDOVER_TIMEOUT_MS = 5_000;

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
/** Longest pause of long work while V8 marks the heap. Marking takes about a second per GiB. */
export const MAX_MARKING_PAUSE_MS = 2_000;

/** Time that a client has to accept one chunk of a streamed response before it is disconnected. */
export const STREAM_WRITE_TIMEOUT_MS = 60_000;
/** Maximum time-sliced jobs that resume in one tick. Each costs an immediate while it waits. */
export const MAX_RESUMED_JOBS_PER_TICK = 64;

/**
 * Disk space that is kept free for the Raft log. It covers one LevelDB compaction and the entries
 * that arrive between two measurements. A small file system reserves a fraction of its size.
 */
export const MAX_DISK_RESERVE_BYTES = 64 * 1024 * 1024;
export const DISK_RESERVE_RATIO = 1 / 8;
/** Bytes of a large file that are written between two measurements of the free space. */
export const BYTES_PER_DISK_SPACE_CHECK = 1024 * 1024;

/**
 * A change of the wall clock against the monotonic clock counts as a jump if it exceeds this size
 * plus this fraction of the time since the last comparison.
 */
export const MIN_CLOCK_JUMP_MS = 5_000;
export const MAX_CLOCK_SLEW_RATIO = 0.1;
/** Interval at which `onClockJump` compares the two clocks. */
export const CLOCK_JUMP_CHECK_INTERVAL_MS = 5_000;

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
