const MIB = 1024 * 1024;

/**
 * Heap per byte of state. A restore, or a snapshot from the leader, builds a second copy of the
 * state. The rest is for the reserve, open streams and the garbage collector.
 */
export const HEAP_BYTES_PER_STATE_BYTE = 3;
/**
 * Memory per byte of state. In addition to the heap, buffers hold the Raft log (up to half of the
 * state) and the chunks of a restore, and freed memory is not returned to the system at once.
 */
export const MEMORY_BYTES_PER_STATE_BYTE = 5;
/** Heap that does not depend on the state: code, the journal and the watch history. */
export const HEAP_OVERHEAD_BYTES = 64 * MIB;
/** Memory that does not depend on the state: the runtime, the heap overhead and a short Raft log. */
export const MEMORY_OVERHEAD_BYTES = 256 * MIB;
/** The default quota of a server that is smaller than these overheads allow. */
export const MIN_DEFAULT_QUOTA_BYTES = 16 * MIB;

/** Size of the reserve above the quota, as a fraction of the quota. */
export const RESERVE_RATIO = 0.1;
export const MIN_RESERVE_BYTES = 256 * 1024;

/** Fraction of the quota at which the store counts as nearly full. */
export const NEARLY_FULL_RATIO = 0.8;
/**
 * Fraction of the quota that must be freed before an alarm clears, so that a size that hovers at a
 * threshold does not flood the log. Writes are admitted as soon as they fit.
 */
export const ALARM_HYSTERESIS_RATIO = 0.02;
/** Fraction of the quota above which a nearly full store reaps its tombstones before their TTL. */
export const EARLY_REAP_RATIO = 0.01;
