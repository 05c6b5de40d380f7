/** Maximum entries per append, so that sending one takes much less than a heartbeat interval. */
export const MAX_APPEND_ENTRIES = 1024;
/**
 * Maximum entry bytes per append. A single entry may exceed it: values reach 512 KiB and
 * transactions more.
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
export const SNAPSHOT_WINDOW_BYTES = 1024 * 1024;
/**
 * Maximum log size retained during a snapshot transfer so that the peer does not need another
 * snapshot afterward.
 */
export const MAX_RETAINED_LOG_BYTES = 256 * 1024 * 1024;

/** Received messages that exceed these limits are rejected. */
export const MAX_DECODED_ENTRIES = 65_536;
export const MAX_DECODED_CHUNK_BYTES = 4 * 1024 * 1024;
/** Maximum servers in a configuration, including learners. */
export const MAX_SERVERS = 64;
