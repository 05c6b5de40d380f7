/**
 * Maximum number of entries per append message. The limit keeps the time to send a message well
 * below the heartbeat interval.
 */
export const MAX_APPEND_ENTRIES = 1024;
/**
 * Maximum total size of the entries in one append message. A single entry may exceed this limit,
 * because a value can be 512 KiB and a transaction can be larger still.
 */
export const MAX_APPEND_BYTES = 512 * 1024;
/** Maximum unacknowledged append messages per peer. */
export const MAX_INFLIGHT_MESSAGES = 64;
/** Maximum unacknowledged entry bytes per peer. Bounds the leader's buffering for a slow peer. */
export const MAX_INFLIGHT_BYTES = 8 * 1024 * 1024;
/** Approximate per-entry overhead in memory and on the wire. */
export const ENTRY_OVERHEAD_BYTES = 48;
/**
 * Snapshot chunk size. Small enough not to delay heartbeats on a slow link, and large enough to
 * amortize message overhead.
 */
export const SNAPSHOT_CHUNK_BYTES = 256 * 1024;
/** Maximum unacknowledged snapshot bytes per peer. */
export const SNAPSHOT_WINDOW_BYTES: number = 4 * SNAPSHOT_CHUNK_BYTES;
/**
 * Maximum size of the log that the leader retains during a snapshot transfer. The retained entries
 * let the peer catch up afterward without needing another snapshot.
 */
export const MAX_RETAINED_LOG_BYTES = 256 * 1024 * 1024;

/**
 * Maximum number of entries and maximum snapshot chunk size in a received message. Larger messages
 * are rejected.
 */
export const MAX_ENTRIES_PER_RECEIVED_MESSAGE = 65_536;
export const MAX_RECEIVED_CHUNK_BYTES = 4 * 1024 * 1024;
/** Maximum servers in a configuration, including learners. */
export const MAX_SERVERS = 64;

/** The number of term ends in a `LogExtent`, and of released logs in a `Lineage`. */
export const MAX_LINEAGE_POSITIONS = 32;
/** A server that has missed more recoveries than this needs a decision by the operator. */
export const MAX_ANCESTORS = 8;
