import type { NodeId } from "../../../lib/util/ids.ts";
import type { HardState, RaftLogEntry, SnapshotMeta } from "./types.ts";

/** Raft timing parameters, in ticks. */
export interface RaftTiming {
  /** The length of a tick. Servers may differ in it, so messages state durations in milliseconds. */
  readonly tickMs: number;
  readonly heartbeatTicks: number;
  /** The heartbeat interval while nothing is being replicated and every peer responds. */
  readonly idleHeartbeatTicks: number;
  /** Election timeouts are random between this value and this value plus the spread. */
  readonly electionTicks: number;
  readonly electionSpreadTicks: number;
  /** How long to refuse votes after hearing from a leader. */
  readonly withholdTicks: number;
  /** How long to refuse votes if a leader may hold a lease whose length this server does not know. */
  readonly maxWithholdTicks: number;
  /**
   * The longest lease that this server grants or holds. It must be shorter than `withholdTicks` by a
   * margin that covers the clock drift plus one tick on the leader and one tick on the follower
   * (thesis §6.4.1).
   */
  readonly leaseTicks: number;
}

/** The timing of servers that all have ticks of 10 ms. `getRaftTiming` derives the real one. */
export const DEFAULT_TIMING: RaftTiming = {
  tickMs: 10,
  heartbeatTicks: 5,
  idleHeartbeatTicks: 5,
  electionTicks: 50,
  electionSpreadTicks: 50,
  withholdTicks: 25,
  maxWithholdTicks: 25,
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
