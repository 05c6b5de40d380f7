import { DEFAULT_TIMING } from "./core/index.ts";

/**
 * Tick length when `raftMultiplier` is 1. Election timeouts are randomized over 25 ticks, which
 * makes split votes unlikely.
 */
export const TICK_MS = 10;
/**
 * The heartbeat interval, which is rounded to whole ticks and is not scaled by `raftMultiplier`. It
 * is short enough for two heartbeats per leader lease and per autopilot health threshold (200 ms by
 * default). A shorter interval would only waste CPU time. Consul uses 50 to 100 ms.
 */
export const HEARTBEAT_MS = 100;
/**
 * Maximum heartbeat interval of an idle leader. It is below the election timeout of a follower with
 * any `raftMultiplier`, because servers may differ while that setting is being changed.
 */
export const MAX_IDLE_HEARTBEAT_MS = 400;
/**
 * Extra delay added to each timer. Node.js timers can fire up to 1 ms early, and an early timer
 * would have to be scheduled again.
 */
export const TIMER_MARGIN_MS = 1;
/** Default value of `raft_multiplier`. Like etcd, it tolerates a silence of one second. */
export const DEFAULT_RAFT_MULTIPLIER = 2;
/** The highest `raft_multiplier` that any release accepts. */
export const MAX_RAFT_MULTIPLIER = 10;
/** By how much a heartbeat must be overdue before a server tells its callers to try another. */
export const CONTACT_MARGIN_MS = 250;

/**
 * How long a commit notification is delayed during a burst of writes, so that the next append can
 * carry it. Writes count as a burst if they are less than this far apart. Consul waits 50 ms.
 */
export const COMMIT_NOTICE_DELAY_MS = 5;

/**
 * Maximum number of proposals waiting to be appended or applied. The limit bounds the in-memory
 * log. Additional proposals are rejected with a retryable error.
 */
export const MAX_PENDING_PROPOSALS = 16_384;
export const MAX_PENDING_PROPOSAL_BYTES = 64 * 1024 * 1024;
/**
 * Maximum size of a log entry. The entry must fit in one RPC message, and the row that it creates
 * must fit in one snapshot record. Messages and records are both limited to 256 MiB.
 */
export const MAX_ENTRY_BYTES = 128 * 1024 * 1024;
/**
 * Maximum bytes appended per step or merged into one disk write. Checksums, encryption and copies
 * of this many bytes take a few milliseconds. A single larger entry is written alone.
 */
export const MAX_WRITE_BATCH_BYTES = 2 * 1024 * 1024;
/** A batch of this size is flushed without waiting for the current write to finish. */
export const PROPOSAL_FLUSH_THRESHOLD = 256;

/**
 * Time slice for the parts of one long command. All later writes wait for it, so it gets a larger
 * share of a busy event loop than large reads and controllers do.
 */
export const LONG_COMMAND_TIME_SLICE_MS = 15;

/**
 * Number of log entries that triggers a snapshot. It is lower than Consul's 16384 because Kvorum's
 * snapshots are cheap and its log is held in memory.
 */
export const SNAPSHOT_THRESHOLD_ENTRIES = 8192;
/**
 * Total size of the new log entries that triggers a snapshot, even if there are fewer than
 * `SNAPSHOT_THRESHOLD_ENTRIES`.
 */
export const SNAPSHOT_THRESHOLD_BYTES = 64 * 1024 * 1024;
/**
 * Minimum log growth between snapshots, as a fraction of the last snapshot's size (thesis §5.1.2).
 * A larger state is snapshotted less often, so the amortized cost per write stays constant. At this
 * ratio, replaying the log at startup takes about as long as loading the snapshot.
 */
export const SNAPSHOT_LOG_GROWTH_RATIO = 0.5;
/** Memory overhead per entry, included when measuring log growth. */
export const ENTRY_OVERHEAD_BYTES = 256;
/**
 * Maximum number and total size of the log entries retained after a snapshot. The number
 * corresponds to Consul's `raft_trailing_logs`.
 */
export const TRAILING_LOG_ENTRIES = 10_240;
export const TRAILING_LOG_BYTES = 32 * 1024 * 1024;
/**
 * Pause between the time slices of a background snapshot. Snapshots are throttled because a burst
 * of writes makes all servers take a snapshot at peak load. Throttling stops once the log has grown
 * by `SNAPSHOT_THROTTLE_CUTOFF_BYTES`.
 */
export const SNAPSHOT_THROTTLE_MS = 50;
export const SNAPSHOT_THROTTLE_CUTOFF_BYTES = 16 * 1024 * 1024;
/** Delay before retrying a failed snapshot, to avoid repeatedly writing to a full disk. */
export const SNAPSHOT_RETRY_MS = 30_000;
/** Interval between checks of the free disk space and of the space that deleted data occupies. */
export const SPACE_CHECK_INTERVAL_MS = 5_000;
/** Bytes appended to the log after which the free disk space is measured early. */
export const LOG_BYTES_PER_SPACE_CHECK = 512 * 1024;
/** The log counts as quiet if it grows by less than this during `SPACE_CHECK_INTERVAL_MS`. */
export const QUIET_LOG_BYTES = 512 * 1024;
/**
 * A quiet server reclaims the space of deleted and overwritten data once it reaches this size and
 * this fraction of the live data. The fraction keeps the cost in proportion to the gain.
 */
export const MIN_RECLAIMED_BYTES = 4 * 1024 * 1024;
export const MIN_RECLAIMED_RATIO = 0.25;
/** Size of the trailing log that remains when space is reclaimed. */
export const TRIMMED_LOG_BYTES = 1024 * 1024;
/** Read size when restoring a snapshot. */
export const SNAPSHOT_RESTORE_CHUNK_BYTES = 256 * 1024;

/** Event-loop delay that counts as a stall. Equals the minimum election timeout. */
export const EVENT_LOOP_STALL_THRESHOLD_TICKS: number = DEFAULT_TIMING.electionTicks;
/** Disk write duration that counts as a stall. Equals the maximum election timeout. */
export const DISK_STALL_THRESHOLD_TICKS: number = 2 * DEFAULT_TIMING.electionTicks;
/**
 * Timeout for a leadership transfer. It allows for the Raft core's transfer timeout plus one
 * election.
 */
export const TRANSFER_TIMEOUT_TICKS: number = 5 * DEFAULT_TIMING.electionTicks;
/**
 * How long a membership change waits for the previous change to commit. A healthy leader commits a
 * change within milliseconds.
 */
export const MEMBERSHIP_CHANGE_WAIT_MS = 5_000;

/** How long a trace waits for lagging followers after its entry is applied. */
export const TRACE_FOLLOWER_ACK_TIMEOUT_MS = 250;

/**
 * The indexes that a recovery of several servers skips for each term of a log. It exceeds the length
 * of a term's uncommitted entries, so a log with a later term gets the higher index.
 */
export const RECOVERY_INDEXES_PER_TERM = 32_768;
