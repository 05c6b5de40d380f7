import type { NodeId } from "../../../lib/util/ids.ts";
import type { HardState, RaftLogEntry, SnapshotMeta } from "./types.ts";

/** Raft timing parameters, in ticks. */
export interface RaftTiming {
  readonly heartbeatTicks: number;
  /** The heartbeat interval while nothing is being replicated and every peer responds. */
  readonly idleHeartbeatTicks: number;
  /** Election timeouts are random between this value and twice this value. */
  readonly electionTicks: number;
  /** How long to refuse votes after hearing from a leader. */
  readonly withholdTicks: number;
  /**
   * Duration of the leader lease. It must be shorter than `withholdTicks` by a safety margin, which
   * covers the clock drift plus one tick on the leader and one tick on the follower (thesis
   * §6.4.1).
   */
  readonly leaseTicks: number;
}

/**
 * The default timing. With 10 ms ticks, the election timeout is 500 to 1000 ms, the lease lasts 200
 * ms, and a follower rejects vote requests for 250 ms after hearing from the leader. The driver
 * overrides both heartbeat intervals.
 */
export const DEFAULT_TIMING: RaftTiming = {
  heartbeatTicks: 5,
  idleHeartbeatTicks: 5,
  electionTicks: 50,
  withholdTicks: 25,
  leaseTicks: 20,
};

export interface RaftCoreOptions {
  readonly id: NodeId;
  readonly timing: RaftTiming;
  /** Returns a random integer in [0, below). */
  readonly random: (below: number) => number;
  /** The maximum number and total size of the log entries to retain after a snapshot. */
  readonly tail: { readonly entries: number; readonly bytes: number };
  /** The log size above which no entries are retained for a snapshot transfer. */
  readonly maxLogBytes?: number;
  readonly stored: {
    readonly hardState: HardState;
    readonly snapshot: { readonly meta: SnapshotMeta; readonly sizeBytes: number } | undefined;
    readonly entries: readonly RaftLogEntry[];
  };
}
