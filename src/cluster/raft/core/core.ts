import { assert, assertNever } from "../../../lib/util/assert.ts";
import {
  asLogIndex,
  asTerm,
  type LogIndex,
  type NodeId,
  type Term,
} from "../../../lib/util/ids.ts";
import { awaitAdmission, beginAdmission, handleAdmitted } from "./admission.ts";
import { getSnapshotMetaAtIndex, handleSnapshotSaved, trimLog } from "./compaction.ts";
import type { RaftEffect } from "./effects.ts";
import {
  campaign,
  getTicksUntilElection,
  handleOwnVotePersisted,
  handleTimeoutNow,
  handleVoteRequest,
  handleVoteResponse,
  tickElection,
} from "./election.ts";
import type { RaftEvent } from "./events.ts";
import { handleAppend, handleCommit, handleHeartbeat, handleSnapshot } from "./follower.ts";
import { advanceCommit, getHeartbeatInterval, tickLeader } from "./leader.ts";
import type { LeaderState } from "./leadership.ts";
import type {
  AppendEntriesAck,
  AppendEntriesRejection,
  HeartbeatResponse,
  RaftMessage,
  SnapshotAck,
} from "./messages.ts";
import type { RaftCoreOptions } from "./options.ts";
import type { Progress } from "./progress.ts";
import { hasValidLeaderLease, releaseConfirmedReads } from "./read-index.ts";
import {
  handleAppendAck,
  handleAppendReject,
  handleHeartbeatResponse,
  sendCommitIndex,
} from "./replication.ts";
import {
  bootstrap,
  changeMembership,
  handleServerUnreachable,
  propose,
  requestReadIndex,
  resign,
  transferLeadership,
} from "./requests.ts";
import { becomeFollower } from "./roles.ts";
import {
  handleChunkWritten,
  handleSnapshotInstalled,
  handleSnapshotInstallFailed,
} from "./snapshot-receiver.ts";
import { handleSnapshotAck, handleSnapshotMissing } from "./snapshot-sender.ts";
import { RaftCoreState } from "./state.ts";
import { canMessageAdvanceTerm, shouldAcceptHigherTerm } from "./terms.ts";
import { advanceLeadershipTransfer } from "./transfer.ts";
import type {
  HardState,
  RaftConfiguration,
  RaftLogEntry,
  RaftRole,
  SnapshotMeta,
} from "./types.ts";

/** The leader's view of a peer's replication progress. */
export interface PeerReplicationStatus {
  readonly id: NodeId;
  readonly matchIndex: LogIndex;
  readonly state: "probe" | "replicate" | "snapshot";
}

/**
 * The Raft state machine of one server (Raft paper, figure 2, with extensions from Ongaro's
 * thesis). It is deterministic and performs no I/O: the driver passes in events, performs the
 * returned effects in order, and reports their results.
 */
export class RaftCore {
  readonly #state: RaftCoreState;
  #reported: {
    role: RaftRole;
    term: Term;
    leader: NodeId | undefined;
    commit: LogIndex;
    configuration: RaftConfiguration | undefined;
  };

  constructor(options: RaftCoreOptions) {
    const state = new RaftCoreState(options);
    this.#state = state;
    this.#reported = {
      role: state.role,
      term: state.term,
      leader: undefined,
      commit: asLogIndex(0),
      configuration: undefined,
    };
  }

  get role(): RaftRole {
    return this.#state.role;
  }
  get term(): Term {
    return this.#state.term;
  }
  get leader(): NodeId | undefined {
    return this.#state.leader;
  }
  get hardState(): HardState {
    return this.#state.hardState;
  }
  get needsAdmission(): boolean {
    return this.#state.needsAdmission;
  }
  get isRecovering(): boolean {
    return this.#state.isRecovering;
  }
  /** The index at which a leader admitted this server, or 0. */
  get floorIndex(): number {
    return this.#state.floor?.index ?? 0;
  }
  /** Whether the log ends with a bootstrap or a recovery, so that no leader has added to it. */
  get isAtEpochStart(): boolean {
    return this.lastIndex === 1 || this.#state.isAtEpochStart;
  }
  get commitIndex(): LogIndex {
    return this.#state.commit;
  }
  get firstIndex(): LogIndex {
    return this.#state.log.firstIndex;
  }
  get lastIndex(): LogIndex {
    return this.#state.log.lastIndex;
  }
  get lastTerm(): Term {
    return this.#state.log.lastTerm;
  }
  /** Highest log index persisted on this server. */
  get stableIndex(): LogIndex {
    return this.#state.out.stable;
  }
  get logBytes(): number {
    return this.#state.log.bytes;
  }
  /** Bytes of all entries appended since the start. */
  get appendedBytes(): number {
    return this.#state.log.appendedBytes;
  }
  get configuration(): RaftConfiguration {
    return this.#state.configs.current;
  }
  get configurationIndex(): LogIndex {
    return this.#state.configs.currentIndex;
  }
  get snapshotBytes(): number {
    return this.#state.snapshot?.sizeBytes ?? 0;
  }
  get snapshotMeta(): SnapshotMeta | undefined {
    return this.#state.snapshot?.meta;
  }
  get snapshotIndex(): LogIndex {
    return this.#state.snapshot?.meta.index ?? asLogIndex(0);
  }
  get snapshotTerm(): Term {
    return this.#state.snapshot?.meta.term ?? asTerm(0);
  }
  /** Index of the first entry of the current term. Defined only on the leader. */
  get termStart(): LogIndex | undefined {
    return this.#state.lead?.termStart;
  }
  get peers(): readonly PeerReplicationStatus[] {
    return (this.#state.lead?.list ?? []).map((peer) => ({
      id: peer.id,
      matchIndex: peer.match,
      state: peer.state,
    }));
  }
  /** Indexes of the snapshots currently being sent to peers. */
  get sendingSnapshots(): readonly LogIndex[] {
    return (this.#state.lead?.list ?? []).flatMap((peer) =>
      peer.sending === undefined ? [] : [peer.sending.meta.index],
    );
  }

  /** Returns the entries from `first`, which must not be compacted, up to `last`. */
  listEntries(first: number, last: number): readonly RaftLogEntry[] {
    return this.#state.log.slice(first, last - first + 1, Number.POSITIVE_INFINITY);
  }

  termAt(index: number): Term | undefined {
    return this.#state.log.termAt(index);
  }

  entryAt(index: number): RaftLogEntry | undefined {
    return this.#state.log.entryAt(index);
  }

  /**
   * Returns the metadata for a snapshot at `index`, or `undefined` if that entry is uncommitted or
   * not in the log.
   */
  snapshotMetaAt(index: LogIndex): SnapshotMeta | undefined {
    return getSnapshotMetaAtIndex(this.#state, index);
  }

  /**
   * Number of ticks for which the driver can sleep before the next timer is due. The value is at
   * least 1, and at most `withholdTicks` on a follower. A leader without peers sends no heartbeats,
   * so it wakes only to renew its lease.
   */
  get quietTicks(): number {
    const { timing, lead } = this.#state;
    if (lead === undefined)
      return Math.max(1, Math.min(timing.withholdTicks, getTicksUntilElection(this.#state)));
    return Math.max(
      1,
      lead.list.length === 0
        ? timing.leaseTicks >> 1
        : getHeartbeatInterval(this.#state, lead) - lead.heartbeatElapsed,
    );
  }

  /** The real time in ticks, as heartbeats state it. */
  get time(): number {
    return this.#state.time;
  }

  get catchUpIndex(): number {
    return this.#state.catchUpIndex;
  }

  /** Number of ticks by which an idle leader is postponing its next heartbeat, or 0. */
  get postponedTicks(): number {
    const { timing, lead } = this.#state;
    return lead === undefined ? 0 : getHeartbeatInterval(this.#state, lead) - timing.heartbeatTicks;
  }

  /**
   * Returns whether the leader lease is valid (thesis §6.4.1). `sinceTick` is the real time since
   * the last `tick`, in ticks, rounded up.
   */
  holdsLease(sinceTick: number): boolean {
    return hasValidLeaderLease(this.#state, sinceTick);
  }

  /** Processes one event and returns the resulting effects. */
  step(event: RaftEvent): readonly RaftEffect[] {
    const state = this.#state;
    if (state.halted) return [];
    switch (event.kind) {
      case "start":
        if (state.soleVoter) campaign(state, false);
        break;
      case "tick":
        this.#tick(event.elapsed, event.counted ?? 1);
        break;
      case "receive":
        this.#receive(event.from, event.message);
        break;
      case "propose":
        propose(state, event.commands);
        break;
      case "change":
        changeMembership(state, event.change);
        break;
      case "bootstrap":
        bootstrap(state, event.servers, event.epoch);
        break;
      case "forgot":
        awaitAdmission(state);
        break;
      case "admit":
        beginAdmission(state, event.id);
        break;
      case "admitted":
        handleAdmitted(state, event.leader, event.floor);
        break;
      case "read":
        requestReadIndex(state, event.batch);
        break;
      case "transfer":
        transferLeadership(state, event.to);
        break;
      case "persisted":
        this.#persisted(event.sequence);
        break;
      case "unreachable":
        handleServerUnreachable(state, event.id);
        break;
      case "stalled":
        state.electionElapsed = 0;
        break;
      case "resign":
        resign(state);
        break;
      case "snapshot-saved":
        handleSnapshotSaved(state, event.meta, event.sizeBytes);
        break;
      case "trim":
        trimLog(state, event.tailBytes);
        break;
      case "chunk-written":
        handleChunkWritten(state, event.index, event.offset);
        break;
      case "installed":
        handleSnapshotInstalled(state, event.meta, event.sizeBytes);
        break;
      case "install-failed":
        handleSnapshotInstallFailed(state, event.index);
        break;
      case "snapshot-missing": {
        const peer = state.lead?.peers.get(event.to);
        if (peer !== undefined) handleSnapshotMissing(state, peer, event.index);
        break;
      }
      default:
        assertNever(event);
    }
    return this.#finish();
  }

  #tick(elapsed: number, counted: number): void {
    const state = this.#state;
    state.ticks += counted;
    state.time += elapsed;
    if (state.lead === undefined) tickElection(state, counted);
    else tickLeader(state, state.lead, { elapsed, counted });
  }

  #receive(from: NodeId, message: RaftMessage): void {
    const state = this.#state;
    if (from === state.id) return;
    if (message.term > state.term) {
      if (!shouldAcceptHigherTerm(state, from, message)) return;
      if (canMessageAdvanceTerm(message)) becomeFollower(state, message.term, undefined);
    }
    switch (message.kind) {
      case "append":
        return handleAppend(state, from, message);
      case "heartbeat":
        return handleHeartbeat(state, from, message);
      case "commit":
        return handleCommit(state, from, message);
      case "snapshot":
        return handleSnapshot(state, from, message);
      case "vote-request":
        return handleVoteRequest(state, from, message);
      case "vote-response":
        return handleVoteResponse(state, from, message);
      case "timeout-now":
        return handleTimeoutNow(state, from, message);
      case "append-ok":
      case "append-reject":
      case "heartbeat-ok":
      case "snapshot-ack":
        return this.#handleResponse(from, message);
      default:
        assertNever(message);
    }
  }

  #handleResponse(
    from: NodeId,
    message: AppendEntriesAck | AppendEntriesRejection | HeartbeatResponse | SnapshotAck,
  ): void {
    const state = this.#state;
    const { lead } = state;
    const peer = lead?.peers.get(from);
    if (lead === undefined || peer === undefined || message.term !== state.term) return;
    peer.responded = true;
    peer.contactTick = state.ticks;
    switch (message.kind) {
      case "append-ok":
        handleAppendAck(state, lead, peer, message);
        this.#onMatchAdvanced(lead, peer);
        break;
      case "append-reject":
        handleAppendReject(state, lead, peer, message);
        break;
      case "heartbeat-ok":
        handleHeartbeatResponse(state, lead, peer, message);
        releaseConfirmedReads(state);
        break;
      case "snapshot-ack":
        handleSnapshotAck(state, peer, message);
        break;
    }
  }

  #onMatchAdvanced(lead: LeaderState, peer: Progress): void {
    const state = this.#state;
    advanceCommit(state, lead);
    if (state.lead !== lead) return;
    sendCommitIndex(state, peer);
    advanceLeadershipTransfer(state, lead);
  }

  #persisted(sequence: number): void {
    const state = this.#state;
    const advanced = state.out.persisted(sequence);
    handleOwnVotePersisted(state, sequence);
    if (advanced && state.lead !== undefined) advanceCommit(state, state.lead);
  }

  /** Emits effects for the state changes and writes of this step. */
  #finish(): readonly RaftEffect[] {
    const state = this.#state;
    const reported = this.#reported;
    checkInvariants(state, reported);
    const configuration = state.configs.current;
    if (configuration !== reported.configuration) {
      reported.configuration = configuration;
      state.out.push({ kind: "configuration", configuration, index: state.configs.currentIndex });
    }
    if (
      state.role !== reported.role ||
      state.term !== reported.term ||
      state.leader !== reported.leader
    ) {
      reported.role = state.role;
      reported.term = state.term;
      reported.leader = state.leader;
      state.out.push({ kind: "role", role: state.role, term: state.term, leader: state.leader });
    }
    if (state.commit > reported.commit) {
      reported.commit = state.commit;
      state.out.push({ kind: "apply", upTo: state.commit });
    }
    return state.out.take(state.log.lastIndex);
  }
}

/**
 * Asserts the invariants that must hold after every step (Raft paper, figure 3). Takes only
 * nanoseconds.
 */
function checkInvariants(
  state: RaftCoreState,
  before: Pick<RaftCoreState, "term" | "commit">,
): void {
  assert(state.term >= before.term, "the term never decreases");
  assert(state.commit >= before.commit, "the commit index never decreases");
  assert(state.commit <= state.log.lastIndex, "the commit index is within the log");
  if (state.role !== "leader") return;
  assert(state.leader === state.id, "a leader records itself as the leader");
  assert(state.votedFor === state.id, "a leader has voted for itself in its term");
}
