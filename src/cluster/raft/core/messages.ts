import type { LogIndex, NodeId, Term } from "../../../lib/util/ids.ts";
import type { RaftLogEntry, SnapshotMeta } from "./types.ts";

/**
 * A message between Raft servers, as a plain object that can be encoded as MessagePack. `term` is
 * the sender's current term, except in pre-votes. Messages must not be mutated, because one object
 * may be sent to several peers.
 */
export type RaftMessage =
  | VoteRequest
  | VoteResponse
  | AppendEntriesRequest
  | AppendEntriesAck
  | AppendEntriesRejection
  | Heartbeat
  | HeartbeatResponse
  | CommitIndexMessage
  | SnapshotChunk
  | SnapshotAck
  | TimeoutNow;

/**
 * RequestVote (Raft paper §5.2). In a pre-vote (thesis §9.6), `term` is only the proposed term, and
 * no server updates its current term.
 */
export interface VoteRequest {
  readonly kind: "vote-request";
  readonly term: Term;
  readonly pre: boolean;
  /**
   * Set during a leadership transfer, so that servers vote even if they heard from the leader
   * recently (thesis §4.2.3, last paragraph).
   */
  readonly force: boolean;
  readonly lastIndex: LogIndex;
  readonly lastTerm: Term;
}

/**
 * The response to RequestVote. If a pre-vote is granted, `term` is the term from the request.
 * Otherwise, `term` is the responder's current term.
 */
export interface VoteResponse {
  readonly kind: "vote-response";
  readonly term: Term;
  readonly pre: boolean;
  readonly granted: boolean;
}

/** AppendEntries (Raft paper §5.3). `commit` may exceed the last entry's index. */
export interface AppendEntriesRequest {
  readonly kind: "append";
  readonly term: Term;
  readonly prevIndex: LogIndex;
  readonly prevTerm: Term;
  readonly commit: LogIndex;
  readonly entries: readonly RaftLogEntry[];
}

/**
 * Acknowledges an append. The follower's log matches the leader's up to index `match`, and those
 * entries are on disk.
 */
export interface AppendEntriesAck {
  readonly kind: "append-ok";
  readonly term: Term;
  readonly match: LogIndex;
}

/**
 * Rejects an append with a conflict hint (Raft paper §5.3). If the log ends before `prevIndex`,
 * `conflictTerm` is 0 and `conflictIndex` is the last index plus one.
 */
export interface AppendEntriesRejection {
  readonly kind: "append-reject";
  readonly term: Term;
  readonly prevIndex: LogIndex;
  readonly conflictIndex: LogIndex;
  readonly conflictTerm: Term;
}

/**
 * A heartbeat from the leader. `commit` never exceeds the receiver's match index. The follower
 * echoes `sent` to renew the leader lease, and echoes `read` to confirm ReadIndex requests (thesis
 * §6.4).
 */
export interface Heartbeat {
  readonly kind: "heartbeat";
  readonly term: Term;
  readonly commit: LogIndex;
  /** The time at which the leader sent this heartbeat, in ticks on the leader's clock. */
  readonly sent: number;
  /** The latest read batch awaiting leadership confirmation, or 0 if none. */
  readonly read: number;
  /** For how long the leader has not heard from the receiver. */
  readonly silentMs: number;
  /** Set by the driver to the servers whose disks lack room for a snapshot. The core ignores it. */
  readonly lowDisks?: readonly NodeId[];
  /** Set by the driver to the leader's commit index, if it exceeds `commit`. The core ignores it. */
  readonly leaderCommit?: LogIndex;
}

export interface HeartbeatResponse {
  readonly kind: "heartbeat-ok";
  readonly term: Term;
  readonly sent: number;
  readonly read: number;
  /** The lease that the sender grants, counted from `sent`. */
  readonly leaseMs: number;
  /** Set by the driver while the sender's disk lacks room for a snapshot. The core ignores it. */
  readonly lowDisk?: boolean;
}

/**
 * Announces the commit index when no append is pending, so that followers apply promptly. Has no
 * response.
 */
export interface CommitIndexMessage {
  readonly kind: "commit";
  readonly term: Term;
  readonly commit: LogIndex;
}

/**
 * InstallSnapshot chunk (Raft paper §7, thesis §5.1). Empty `data` requests the receiver's current
 * offset.
 */
export interface SnapshotChunk {
  readonly kind: "snapshot";
  readonly term: Term;
  readonly meta: SnapshotMeta;
  readonly sizeBytes: number;
  readonly offset: number;
  readonly data: Uint8Array;
}

/**
 * Acknowledges `offset` bytes of the snapshot at `index`. `failed` means that the rest could not be
 * written.
 */
export interface SnapshotAck {
  readonly kind: "snapshot-ack";
  readonly term: Term;
  readonly index: LogIndex;
  readonly offset: number;
  readonly failed: boolean;
}

/**
 * Tells the receiver to start an election immediately. Ignored if a later heartbeat has been
 * received (thesis §3.10).
 */
export interface TimeoutNow {
  readonly kind: "timeout-now";
  readonly term: Term;
  readonly sent: number;
}

/** A message that the driver's `PeerGate` handles. The core never sees one. */
export type GateMessage =
  /** Tells the receiver that the sender's log has another epoch. */
  | { readonly kind: "wrong-epoch"; readonly term: Term }
  | { readonly kind: "admission-request"; readonly term: Term; readonly nonce: string }
  /** Grants admission. The entry at `index` of this term is the receiver's floor. */
  | {
      readonly kind: "admission";
      readonly term: Term;
      readonly nonce: string;
      readonly index: LogIndex;
    };

/** A message of the driver's `HandoverMonitor`. The core never sees one. */
export type ProbeMessage =
  | { readonly kind: "probe"; readonly term: Term; readonly round: number }
  /** `delayMs` is the sender's own delay, once it has measured that. */
  | {
      readonly kind: "probe-ok";
      readonly term: Term;
      readonly round: number;
      readonly delayMs?: number | undefined;
    };

/** A message as it is sent. */
export type WireMessage = (RaftMessage | GateMessage | ProbeMessage) & {
  readonly epoch?: string;
  /** Set on a vote request if no leader has added to the candidate's log in this epoch. */
  readonly isFirstElection?: boolean;
};
