/**
 * A list of up to this estimated size is read, filtered and encoded in one piece, which takes a few
 * milliseconds. That is about 4,000 small keys or 400 service instances.
 */
export const MAX_WHOLE_READ_BYTES = 1024 * 1024;
/** Estimated size of one page of a larger list. */
export const READ_PAGE_BYTES = 256 * 1024;
/** The least that a row counts toward these sizes, since even a skipped row takes time to visit. */
export const MIN_ROW_BYTES = 1024;
/** The same for rows that take little time: keys, and instances of which only tags are read. */
export const MIN_LIGHT_ROW_BYTES = 128;

/**
 * Size of a snapshot chunk. Small relative to a network buffer, and produced in about a
 * millisecond.
 */
export const SNAPSHOT_CHUNK_BYTES = 64 * 1024;
/**
 * Maximum snapshot record size, used to detect a corrupt length field. A record holds one row,
 * which Raft's entry size limit keeps far smaller.
 */
export const MAX_SNAPSHOT_RECORD_BYTES = 256 * 1024 * 1024;
/** Rows that a restore loads (about 3 µs each) before it yields to the event loop. */
export const RESTORE_ROWS_PER_TICK = 500;
/**
 * Maximum number of catalog removal records, at about 300 bytes each. When the limit is exceeded,
 * the oldest records are evicted until `CATALOG_TOMBSTONE_LOW_WATERMARK` remain.
 */
export const MAX_CATALOG_TOMBSTONES = 16_384;
export const CATALOG_TOMBSTONE_LOW_WATERMARK: number = 0.75 * MAX_CATALOG_TOMBSTONES;
/**
 * Maximum number of ended maintenances that are remembered, so that an agent that was away cannot
 * bring its copy back. The oldest is forgotten first.
 */
export const MAX_ENDED_MAINTENANCES = 16_384;
/** Maximum characters of check output in a status change event. */
export const MAX_EVENT_OUTPUT_LENGTH = 300;
/**
 * Maximum number of task changes retained per node, at 16 bytes each. A node that falls further
 * behind receives its full task list.
 */
export const MAX_ASSIGNMENT_HISTORY = 128;
/**
 * Backpressure settings for assignment polling. When many tasks change, nodes pause between polls
 * so that responses and reports are batched. Load is measured as an exponentially decaying count of
 * task changes. Each change above the threshold adds 1 ms to the pause, which is capped in
 * proportion to the number of nodes and at `MAX_ASSIGNMENT_POLL_DELAY_MS`.
 */
export const ASSIGNMENT_THROTTLE_DECAY_MS = 3_000;
export const ASSIGNMENT_THROTTLE_THRESHOLD = 1_200;
export const ASSIGNMENT_POLL_DELAY_PER_NODE_MS = 2;
export const MAX_ASSIGNMENT_POLL_DELAY_MS = 5_000;
/**
 * Maximum number and total size of the Kubernetes object changes that are retained for watches. A
 * watcher that falls further behind must relist.
 */
export const MAX_RESOURCE_HISTORY = 4_096;
export const MAX_RESOURCE_HISTORY_BYTES = 32 * 1024 * 1024;
/** Rows that a long command changes (3 to 20 µs each) in one call of `applyPart`. */
export const ROWS_PER_APPLY_PART = 200;
/** Events that a long command emits at once. */
export const EVENTS_PER_APPLY_PART = 1_000;
/** Changed keys and topics above which a command wakes all watchers instead of looking them up. */
export const MAX_NOTIFICATIONS_PER_COMMAND = 20_000;
/**
 * The change log holds at most this many changes, from the commands that wrote the last so many
 * bytes. That is about a minute at 1,000 writes per second, which covers the restart of an agent.
 */
export const MAX_CHANGE_LOG_LENGTH = 65_536;
export const MAX_CHANGE_LOG_BYTES = 16 * 1024 * 1024;
/** Maximum number of services that are remembered as lost. The oldest loss is forgotten first. */
export const MAX_LOST_SERVICES = 1_024;

/** The ACLs remember the states that they descend from through this many replacements. */
export const MAX_ACL_ANCESTORS = 32;

/** An agent that has missed more restores than this needs a leader for its next read. */
export const MAX_EARLIER_EPOCHS = 8;
