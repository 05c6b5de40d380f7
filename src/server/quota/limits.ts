import type { GrowthPriority } from "../state/index.ts";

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
/**
 * Memory that does not depend on the state: the runtime, the heap overhead and a short Raft log.
 */
export const MEMORY_OVERHEAD_BYTES = 256 * MIB;
/** The default quota of a server that is smaller than these overheads allow. */
export const MIN_DEFAULT_QUOTA_BYTES = 16 * MIB;
/** The default quota of a store from before quotas existed, as a multiple of its size then. */
export const INHERITED_GROWTH_RATIO = 1.5;
/** The fractions of the heap and of the memory that such a store and a restore may fill together. */
export const MAX_INHERITED_SHARES = { heap: 0.8, memory: 0.5 } as const;

/** How long a transaction waits for its turn at a full quota. It is below the timeout of an RPC. */
export const NON_GROWING_WRITE_WAIT_MS = 5000;

/** Size of the reserve above the quota, as a fraction of the quota. */
export const RESERVE_RATIO = 0.1;
export const MIN_RESERVE_BYTES = 256 * 1024;
/** Fraction of the reserve up to which writes of each priority may fill it. */
export const RESERVE_SHARES: Readonly<Record<Exclude<GrowthPriority, "data">, number>> = {
  /** Controllers, long check outputs and floods of sessions. */
  generated: 0.35,
  /** Services and checks of agents. */
  registration: 0.65,
  /** Sessions and small lock keys. */
  election: 0.75,
  /** Replacement tasks and maintenance checks. */
  upkeep: 1,
};
/** Maximum spec growth of a replacement task that is admitted when the quota's reserve is full. */
export const MAX_FREE_SPEC_GROWTH_BYTES = 1024;
/** How much larger than its predecessor a task is assumed to be, apart from its spec. */
export const TASK_SIZE_MARGIN_BYTES = 1024;
/**
 * Maximum total spec size of the deleted tasks whose replacements are exempt from the quota, as a
 * fraction of the reserve.
 */
export const VACANCY_RESERVE_RATIO = 0.25;
/** With ACLs, the fractions of the reserve that elections divide among tokens, and give to each. */
export const ELECTION_TOKEN_SHARES = { divided: 0.05, perToken: 0.0125 } as const;
/**
 * How far tenants' writes may grow all workloads, as fractions of the room that the other data
 * leaves in the quota. The rest stays free for keys, the catalog and operators.
 */
export const TENANT_SHARES = { data: 0.7, generated: 0.75, upkeep: 0.85 } as const;
/**
 * The part of the tenants' share that a namespace's new data must leave free, as a fraction of the
 * namespace's size. It thus gets at most 80% of what the others leave, and smaller ones can grow.
 */
export const TENANT_HEADROOM_RATIO = 0.25;
/** Fraction of the quota up to which tenants' pods are replaced even in a full store. */
export const MIN_TENANT_UPKEEP_RATIO = 0.5;
/**
 * Multiple of the reserve by which a store must exceed the reserve's start to get a new reserve.
 * Admitted writes cannot reach it; a lower quota or a leader of an older version can.
 */
export const RESERVE_RESET_RATIO = 1.5;
/** Fraction of the reserve by which its start may move before the leader records it again. */
export const RESERVE_RECORD_RATIO = 0.05;

/** Fraction of the quota at which the store counts as nearly full. */
export const NEARLY_FULL_RATIO = 0.8;
/**
 * Fraction of the quota that must be freed before an alarm clears, so that a size that hovers at a
 * threshold does not flood the log. Writes are admitted as soon as they fit.
 */
export const ALARM_HYSTERESIS_RATIO = 0.02;
/** Fraction of the quota above which a nearly full store reaps its tombstones before their TTL. */
export const EARLY_REAP_RATIO = 0.01;

/** Maximum size of a client's command, such as a lock with its value, while disk space is short. */
export const MAX_LOW_DISK_COMMAND_BYTES = 32 * 1024;
/**
 * How far registrations, and then elections, may grow the state while disk space is short. Both are
 * small beside the space that is reserved for the log.
 */
export const LOW_DISK_GROWTH_BYTES = { registration: 512 * 1024, election: 1024 * 1024 } as const;
/**
 * Bytes per second at which clients may grow the log while disk space is short, with small commands
 * and again with larger ones. Both add a few MiB before a failed snapshot is retried.
 */
export const LOW_DISK_LOG_RATE = { perSecond: 32 * 1024, burst: 256 * 1024 } as const;
/** The largest command that counts as small. A session or a lock with an address fits. */
export const MAX_SMALL_COMMAND_BYTES = 2 * 1024;
