const MIB = 1024 * 1024;

/**
 * Heap per byte of state. A restore, or a snapshot from the leader, builds a second copy of the
 * state. The rest is for the reserve, open streams and the garbage collector.
 */
export const HEAP_BYTES_PER_STATE_BYTE = 3;
/** Heap that does not depend on the state: code, the journal and the watch history. */
export const HEAP_OVERHEAD_BYTES = 64 * MIB;
/**
 * Memory that does not depend on the state: the runtime, the heap overhead and a short Raft log.
 */
export const MEMORY_OVERHEAD_BYTES = 256 * MIB;
/** The default quota of a server that is smaller than these overheads allow. */
export const MIN_DEFAULT_QUOTA_BYTES = 16 * MIB;
/** The default quota of a store from before quotas existed, as a multiple of its size then. */
export const INHERITED_GROWTH_RATIO = 1.5;

/**
 * Size of the reserve above a limit, as a fraction of the limit. Two states with full reserves take
 * 2.4 of the `HEAP_BYTES_PER_STATE_BYTE`.
 */
export const RESERVE_RATIO = 0.2;
export const MIN_RESERVE_BYTES = MIB;
/** The part of the reserve that history uses, so that a full store does not erase it. */
export const HISTORY_RESERVE_RATIO = 0.5;
/** The part of the reserve that the latest changes take before they count toward the quota. */
export const UNDO_RESERVE_RATIO: number = HISTORY_RESERVE_RATIO / 2;
/** The reserve while the disk is short, or a restore needs the memory. */
export const SHORTAGE_RESERVE_BYTES = 4 * MIB;
/** Size up to which a session, or a key with its value, can belong to a leader election. */
export const MAX_ELECTION_WRITE_BYTES = 4 * 1024;
/** Length up to which a check's output is a part of its status. */
export const MAX_SHORT_OUTPUT_LENGTH = 64;
/**
 * How far tenants may grow all workloads, as a fraction of the room that the other data leaves in
 * the quota. The rest stays free for keys, the catalog and operators.
 */
export const TENANT_SHARE_RATIO = 0.7;
/**
 * The part of the tenants' share that a namespace's new data must leave free, as a fraction of the
 * namespace's size. It thus gets at most 80% of what the others leave, and smaller ones can grow.
 */
export const TENANT_HEADROOM_RATIO = 0.25;

/** Fraction of the quota at which the store counts as nearly full. */
export const NEARLY_FULL_RATIO = 0.8;
/**
 * Fraction of the quota that must be freed before an alarm clears, so that a size that hovers at a
 * threshold does not flood the log. Writes are admitted as soon as they fit.
 */
export const ALARM_HYSTERESIS_RATIO = 0.02;
/** Fraction of the quota above which a nearly full store reaps its tombstones before their TTL. */
export const EARLY_REAP_RATIO = 0.01;

/** Bytes per second that clients may add to the log for each purpose while disk space is short. */
export const LOW_DISK_LOG_RATE = { perSecond: 32 * 1024, burst: 256 * 1024 } as const;
