import type {
  Clock,
  JobSupervisor,
  Logger,
  Metrics,
  RandomSource,
} from "../../lib/platform/index.ts";
import type { NodeId } from "../../lib/util/ids.ts";
import type { RaftConfiguration } from "./core/types.ts";
import type { RaftStorage, RaftTransport, StateMachine } from "./interfaces.ts";

/**
 * Options for a Raft node. The caller owns the storage, transport and state machine, and must close
 * the node before closing them.
 */
export interface RaftOptions {
  readonly id: NodeId;
  readonly storage: RaftStorage;
  readonly transport: RaftTransport;
  readonly machine: StateMachine;
  readonly clock: Clock;
  readonly random: RandomSource;
  readonly log: Logger;
  readonly metrics: Metrics;
  readonly jobs: JobSupervisor;
  /**
   * Multiplier for Raft's timing. At 1, a tick is 10 ms, the election timeout is 500 to 750 ms,
   * the lease is 200 ms, and a follower rejects vote requests for 250 ms after hearing from the
   * leader. Heartbeats are sent every 100 ms. Servers may differ in it.
   */
  readonly raftMultiplier?: number;
  /** The highest multiplier that any server may ever have. Defaults to `MAX_RAFT_MULTIPLIER`. */
  readonly maxRaftMultiplier?: number;
  /**
   * Entries between snapshots (Consul's `raft_snapshot_threshold`). Defaults to
   * `SNAPSHOT_THRESHOLD_ENTRIES`.
   */
  readonly snapshotEntries?: number;
  /**
   * Entries retained after a snapshot for slow followers (Consul's `raft_trailing_logs`). Defaults
   * to `TRAILING_LOG_ENTRIES`.
   */
  readonly tailEntries?: number;
  /** The process's heap limit, to which the log's byte limits are scaled. Unlimited by default. */
  readonly heapLimitBytes?: number | undefined;
  /** While this returns true, the server neither counts votes nor grants them. */
  readonly holdsElections?: ((configuration: RaftConfiguration) => boolean) | undefined;
  /**
   * Called once on a disk failure. The node has stepped down and rejects all calls with code
   * `disk`.
   */
  readonly onDiskFailure?: (error: unknown) => void;
}
