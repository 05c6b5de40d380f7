import type { LogIndex, NodeId, Term } from "../../../lib/util/ids.ts";

/** A log entry. Only `command` entries are applied to the state machine. */
export type RaftLogEntry =
  | {
      readonly kind: "command";
      readonly term: Term;
      readonly index: LogIndex;
      readonly data: Uint8Array;
    }
  /**
   * A no-op entry. A new leader appends one in order to commit the entries of earlier terms (Raft
   * paper §8).
   */
  | { readonly kind: "noop"; readonly term: Term; readonly index: LogIndex }
  /**
   * A configuration change, which takes effect as soon as it is appended to the log (thesis §4.1).
   */
  | {
      readonly kind: "config";
      readonly term: Term;
      readonly index: LogIndex;
      readonly configuration: RaftConfiguration;
    };

export interface RaftConfigurationServer {
  readonly id: NodeId;
  /**
   * The last known `ip:port` of the server's RPC listener. Servers are identified by ID, never by
   * address.
   */
  readonly address: string;
  /** Learners receive the log but do not vote (thesis §4.2.1). */
  readonly suffrage: "voter" | "learner";
  /** The node name, for display only. */
  readonly name: string;
}

/**
 * The servers of a cluster, sorted by id. Changes add, remove or alter one server at a time. Thesis
 * §4.1.
 */
export interface RaftConfiguration {
  readonly servers: readonly RaftConfigurationServer[];
  /** Identifies the log's history (see `../epoch.ts`). Absent if an earlier version began it. */
  readonly epoch?: string;
  /** The index of the recovery that forced this configuration, if one did. */
  readonly recoveredAt?: number;
  readonly lineage?: Lineage;
}

/** Describes which entries a log has, without their contents. */
export interface LogExtent {
  /** The last entry that is known to be committed. The term is a lower bound. */
  readonly committed: LogPosition;
  /** The last entry of each of the log's latest terms, in ascending order. */
  readonly termEnds: readonly LogPosition[];
}

/** An earlier epoch, and the part of its log that a recovery carried over. */
export interface Ancestor extends LogExtent {
  readonly epoch: string;
}

/** A server's log whose writes the operator has given up, as far as `end`. */
export interface ReleasedLog {
  readonly serverId: string;
  readonly epoch: string;
  readonly end: LogPosition;
}

/** Records where an epoch comes from. Both lists have the newest element last. */
export interface Lineage {
  readonly ancestors: readonly Ancestor[];
  readonly released: readonly ReleasedLog[];
}

/** State that must be persisted before responding to RPCs (Raft paper, figure 2). */
export interface HardState {
  readonly term: Term;
  readonly votedFor: NodeId | undefined;
  /** The entry at which a leader admitted this server. It matters until the log reaches it. */
  readonly floor?: LogPosition;
}

export interface LogPosition {
  readonly term: Term;
  readonly index: LogIndex;
}

/** Snapshot metadata: the last included index and term, and the configuration at that index. */
export interface SnapshotMeta {
  readonly index: LogIndex;
  readonly term: Term;
  readonly configuration: RaftConfiguration;
  /** Index of the entry that introduced `configuration`. */
  readonly configurationIndex: LogIndex;
  /** As in `LogExtent`. Absent if an earlier version took the snapshot. */
  readonly termEnds?: readonly LogPosition[];
  /** The index at which this server last installed another server's snapshot. */
  readonly copiedAt?: number;
}

export type RaftRole = "follower" | "pre-candidate" | "candidate" | "leader";

/** A single-server membership change. Only one may be in progress (thesis §4.1). */
export type MembershipChange =
  /**
   * Adds a server as a learner. If the server already exists, updates its address or name without
   * changing whether it is a voter.
   */
  | {
      readonly kind: "add-learner";
      readonly id: NodeId;
      readonly address: string;
      readonly name: string;
    }
  /**
   * Promotes a learner to a voter. The change is rejected with `conflict` if the learner lags by
   * more than one election timeout.
   */
  | { readonly kind: "promote"; readonly id: NodeId }
  | { readonly kind: "demote"; readonly id: NodeId }
  | { readonly kind: "remove"; readonly id: NodeId }
  /** Replaces the lineage, and leaves the servers unchanged. */
  | { readonly kind: "set-lineage"; readonly lineage: Lineage };
