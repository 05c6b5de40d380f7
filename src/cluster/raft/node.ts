import type { LogIndex, NodeId, Term } from "../../lib/util/ids.ts";
import type { PeerReplicationStatus } from "./core/index.ts";
import type {
  MembershipChange,
  RaftConfiguration,
  RaftConfigurationServer,
  RaftLogEntry,
  RaftRole,
  SnapshotMeta,
} from "./core/types.ts";
import type { ReplacementCause } from "./interfaces.ts";
import type { RaftEntryTrace } from "./tracer.ts";

/** A point-in-time copy of a server's Raft status. */
export interface RaftStatus extends LeadershipStatus {
  readonly id: NodeId;
  readonly commitIndex: LogIndex;
  readonly appliedIndex: LogIndex;
  /** The first commit index that a leader's append reported since startup, or 0. */
  readonly catchUpIndex: number;
  readonly lastLogIndex: LogIndex;
  readonly lastLogTerm: Term;
  readonly snapshotIndex: LogIndex;
  readonly snapshotTerm: Term;
  readonly configuration: RaftConfiguration;
  readonly configurationIndex: LogIndex;
  /**
   * Milliseconds since this server last heard from a leader; 0 on the leader, `undefined` when it
   * never has.
   */
  readonly lastContactMs: number | undefined;
  /**
   * Time by which this server, as an idle leader, is postponing its next heartbeat. It adds to the
   * followers' `lastContactMs` without being a sign of a problem.
   */
  readonly heartbeatPostponedMs: number;
  /** How long the disk write in progress has taken, or 0 if there is none. */
  readonly diskWriteMs: number;
  /** Replication status of each peer. Empty on non-leaders. */
  readonly peers: readonly PeerStatus[];
}

/** Why a server's state must not be served. */
export type RaftFault =
  /** The cluster continues with another history. */
  | { readonly kind: "replaced"; readonly cause: ReplacementCause }
  /** The server has lost data, and waits for a leader to admit it. */
  | { readonly kind: "damaged"; readonly damage: string }
  /** The server is replacing its data with a leader's, and has not caught up yet. */
  | { readonly kind: "refilling" };

export interface StorageRepair {
  readonly damage: string;
  /** Unix time in milliseconds. */
  readonly at: number;
}

interface PeerStatus extends PeerReplicationStatus {
  /** Time since the peer's last response, or `undefined` if there was none in this term. */
  readonly lastContactMs: number | undefined;
}

export interface LeadershipStatus {
  readonly role: RaftRole;
  readonly term: Term;
  readonly leader: { readonly id: NodeId; readonly address: string } | undefined;
}

/**
 * A member of a Raft group. Async methods reject with these error codes: \n`not-leader` or
 * `unavailable` (the node is closing or overloaded): the operation was not performed.
 * \n`leadership-lost` or `timeout`: the outcome is unknown. \n`disk`: the storage has failed.
 */
export interface RaftNode extends AsyncDisposable {
  readonly fault: RaftFault | undefined;
  /** The latest repair of this server's files since it started. */
  readonly lastRepair: StorageRepair | undefined;
  /** The index at which this server last installed another server's snapshot, or 0. */
  readonly copiedAt: number;
  /**
   * Replicates a command and resolves with the state machine's result once it is applied locally.
   */
  propose(data: Uint8Array): Promise<unknown>;
  /**
   * Confirms leadership and resolves once everything committed before the call is applied locally
   * (ReadIndex, thesis §6.4).
   */
  readBarrier(): Promise<LogIndex>;
  /**
   * Returns whether local reads are safe without a quorum check. This requires a valid leader
   * lease, and the first entry of the current term must have been applied (thesis §6.4.1).
   */
  holdsLease(): boolean;
  /** Returns whether heartbeats pass both ways between this server and its leader, or its quorum. */
  isInContact(): boolean;
  /** Whether this server knows of committed entries that it has not applied yet. */
  readonly hasUnappliedEntries: boolean;
  /** Tells the followers now that this index is committed, if the leader has postponed that. */
  announceCommit(index: number): void;
  /** Resolves once the index is applied locally, or rejects with code `timeout`. */
  waitApplied(index: LogIndex, timeoutMs: number): Promise<void>;
  changeMembership(change: MembershipChange): Promise<void>;
  /**
   * Transfers leadership to `to`, or to the most up-to-date voter. Resolves once the new leader is
   * observed (thesis §3.10).
   */
  transferLeadership(to?: NodeId): Promise<void>;
  /** Keeps a slow leader from handing over by itself, until the result is disposed of. */
  deferHandover(): Disposable;
  /**
   * The time since this server last had applied all that a leader had committed. It is `undefined` if
   * that has not happened since the start.
   */
  readonly dataAgeMs: number | undefined;
  /** Whether this server leads, and has applied all entries of earlier terms. */
  readonly isCurrentLeader: boolean;
  /**
   * Bootstraps a cluster with these servers. Rejects with code `conflict` unless the log is empty.
   * Pass the result of `createEpoch`, unless one of the servers runs a version without epochs.
   */
  bootstrap(servers: readonly RaftConfigurationServer[], epoch?: string): Promise<void>;
  /** Tells a server outside the configuration that its log belongs to another epoch. */
  refusePeer(id: NodeId, address: string): void;
  /** Stops this node with the fault `replaced`, and leaves its files unchanged. */
  markReplaced(cause: ReplacementCause): void;
  /** Allows a leader of this epoch to replace the files that this server has started without. */
  followEpoch(epoch: string): void;
  /** Stops replication and refuses writes until `resume`. Resolves once the log is durable. */
  pause(): Promise<void>;
  resume(): void;
  readonly isPaused: boolean;
  /** While suspended, the node sends no snapshots, and takes one only if it runs out of space. */
  suspendSnapshots(isSuspended: boolean): void;
  /**
   * Rereads this server's files, and repairs them from memory. Resolves with the damage that it
   * repaired, and rejects if a repair failed.
   */
  checkStorage(): Promise<readonly string[]>;
  /** Returns the applied entries after `index`, or `undefined` if some are no longer in the log. */
  listAppliedAfter(index: number): readonly RaftLogEntry[] | undefined;
  /** Registers a listener that is called after each batch of applied entries. */
  onApplied(listener: () => void): Disposable;
  /** Takes a snapshot, compacts the log and resolves with the snapshot metadata. */
  snapshotNow(): Promise<SnapshotMeta>;
  status(): RaftStatus;
  /**
   * Returns why this leader must refuse writes that add data, with the figures and the remedy, or
   * `undefined` if the disks have room.
   */
  getDiskShortage(): string | undefined;
  /** Returns the servers whose disks have no room for a snapshot, as far as this server knows. */
  listLowDisks(): readonly NodeId[];
  /** Returns the approximate size of a snapshot of the current state. */
  estimateSnapshotBytes(): number;
  /** Traces the next entry that this server appends as leader, and calls the listener once. */
  traceNext(listener: (trace: RaftEntryTrace) => void): Disposable;
  /** Registers a listener that is called synchronously when the role, term or leader changes. */
  onLeadership(listener: (view: LeadershipStatus) => void): Disposable;
  /** Registers a listener that is called synchronously when a configuration takes effect. */
  onConfiguration(listener: (configuration: RaftConfiguration) => void): Disposable;
}
