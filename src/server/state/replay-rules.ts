/**
 * The log version from which the state machine follows each rule. An entry is applied by the rules
 * of the version that was in effect when it was written, so that replaying an old log gives the
 * original state. These rules stay for as long as old data must open.
 */
export const REPLAY_RULES = {
  /** `version.raise` records the cluster version. Before, it is inferred from the data. */
  explicitVersion: 2,
  /** Leaders enforce a quota. An older store may exceed it. */
  quota: 4,
  /** A restore keeps what is known of lost tasks and of backups. */
  restoreKeepsHistory: 5,
  /** Leaders record the size of a store that predates its quota. */
  inheritedSizeRecord: 6,
  /** Moving a check also advances the index of its previous service. */
  movedCheckIndex: 6,
  /** Indexes cover compacted tombstones, and the empty prefix has a tombstone. */
  tombstoneIndexes: 6,
  /** Snapshots contain the lock delays. */
  storedLockDelays: 6,
  /** A restore records the indexes that it discards. */
  restoreRecord: 6,
  /** Entries start with their time and writer. */
  stamps: 7,
  /** A transfer that a restore ends has an error code. */
  restoreErrorCodes: 7,
  /** A restore starts an epoch. */
  epochs: 9,
  /** A restore keeps the successors of services. */
  restoreKeepsSuccessors: 9,
  /** A restore keeps the records of all volumes. */
  restoreKeepsVolumes: 9,
  /** A retention rule records what shortened its history. */
  historyShortage: 9,
  /** The state keeps a running hash of its commands, and the time of the last one. */
  runningHash: 10,
  /** The stamp of an entry can be followed by the claim of a write ID. */
  claims: 10,
  /** The automatic removal of a service's last instance is recorded. */
  lostServices: 10,
  /** A task records the index of its last write that was not a status report. */
  taskEditIndex: 10,
  /** A restore keeps each replica of an unfinished rollout in its revision. */
  restoreKeepsRevisions: 10,
  /** A restore finds a slot's data only in volume rows, and leaves its binding to the planner. */
  restoreLeavesBindings: 10,
  /** A restore keeps the list of a semaphore's holders if it would free one of their slots. */
  restoreKeepsSemaphores: 11,
  /** The index of a service's Connect instances is deleted with the last one. */
  connectIndexRemoval: 11,
  /** A stamp can have a message, and durable history records the names of its writers. */
  attribution: 11,
  /** Maintenance has its own table, from which the checks follow. */
  storedMaintenance: 12,
  /**
   * A restore records from which states the ACLs descend, keeps Kubernetes' access with them, and
   * never reopens their bootstrap.
   */
  aclHistory: 12,
} as const;
