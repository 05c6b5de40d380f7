import {
  MAX_PENDING_PROPOSAL_BYTES,
  SNAPSHOT_THRESHOLD_BYTES,
  TRAILING_LOG_BYTES,
} from "./limits.ts";

/** The byte limits of the in-memory log. */
export interface LogBudget {
  /** Proposals that are not yet applied. */
  readonly pendingBytes: number;
  /** New entries that trigger a snapshot. */
  readonly snapshotBytes: number;
  /** Entries retained after a snapshot. */
  readonly trailingBytes: number;
  /** The whole log. Above this size, appends wait until the running snapshot has compacted it. */
  readonly maxBytes: number;
}

/** Scales the log's limits to the heap limit. A heap of 1 GiB or more gets the default limits. */
export function getLogBudget(heapLimitBytes = Number.POSITIVE_INFINITY): LogBudget {
  return {
    pendingBytes: Math.min(MAX_PENDING_PROPOSAL_BYTES, heapLimitBytes / 8),
    snapshotBytes: Math.min(SNAPSHOT_THRESHOLD_BYTES, heapLimitBytes / 8),
    trailingBytes: Math.min(TRAILING_LOG_BYTES, heapLimitBytes / 16),
    maxBytes: heapLimitBytes / 2,
  };
}
