import { asLogIndex, type LogIndex, type NodeId } from "../../../lib/util/ids.ts";
import type { InMemoryRaftLog } from "./log.ts";
import type { ConfigurationHistory } from "./membership.ts";
import type { AppendEntriesRequest } from "./messages.ts";
import type { RaftTiming } from "./options.ts";
import type { RaftEffectBuffer } from "./outbox.ts";
import { Progress } from "./progress.ts";
import { computeQuorumValue } from "./quorum.ts";

/** A leadership transfer in progress (thesis §3.10). */
export interface LeadershipTransfer {
  readonly to: NodeId;
  readonly startedAt: number;
  /** Whether `timeout-now` has been sent. */
  timeoutNowSent: boolean;
}

/**
 * The subset of `RaftCoreState` that `LeaderState` reads. Importing `RaftCoreState` itself would
 * create a circular dependency.
 */
interface LeaderStateView {
  readonly id: NodeId;
  readonly timing: RaftTiming;
  readonly log: InMemoryRaftLog;
  readonly configs: ConfigurationHistory;
  readonly out: RaftEffectBuffer;
  readonly commit: LogIndex;
  readonly ticks: number;
  readonly time: number;
  readonly isVoter: boolean;
}

/** Volatile leader state, discarded on stepping down. */
export class LeaderState {
  readonly peers = new Map<NodeId, Progress>();
  /** The peers as an array, for iteration without allocating. */
  list: readonly Progress[] = [];
  /**
   * Index of this term's no-op entry. Earlier entries are never committed by counting replicas
   * (Raft paper §5.4.2).
   */
  readonly termStart: LogIndex;
  readonly reads = new ReadQueue();
  transfer: LeadershipTransfer | undefined;
  /**
   * The time at which TimeoutNow was last sent to each transfer target. A target may win an
   * election at any moment until it acknowledges a later heartbeat, so each one blocks the lease.
   */
  readonly leaseBlocks = new Map<NodeId, number>();
  heartbeatElapsed = 0;
  /** Whether the group was idle at the last periodic heartbeat, so that the next one can wait. */
  isIdle = false;
  /**
   * The leader's last log index as of one election timeout ago. A learner that has replicated this
   * index counts as caught up and may be promoted (thesis §4.2.1).
   */
  caughtUpAt: LogIndex = asLogIndex(0);
  lastIndexMark: LogIndex = asLogIndex(0);
  markElapsed = 0;
  /**
   * The most recent append message, cached so that it can be sent to several peers. `sharedEnd` is
   * the last log index at the time when the message was built.
   */
  shared: AppendEntriesRequest | undefined;
  sharedEnd = 0;
  readonly #scratch: number[] = [];

  constructor(termStart: LogIndex) {
    this.termStart = termStart;
  }

  /**
   * Updates the peer set from the current configuration. Removed peers stay until their removal is
   * committed (thesis §4.2.2).
   */
  syncPeers(state: LeaderStateView): void {
    const { servers } = state.configs.current;
    for (const server of servers) {
      if (server.id === state.id) continue;
      const known = this.peers.get(server.id);
      if (known === undefined) {
        this.peers.set(
          server.id,
          new Progress(
            server.id,
            server.suffrage === "voter",
            asLogIndex(state.log.lastIndex + 1),
            state.ticks,
          ),
        );
      } else {
        known.voter = server.suffrage === "voter";
        known.leavingAt = undefined;
      }
    }
    for (const peer of this.peers.values()) {
      if (servers.some((server) => server.id === peer.id)) continue;
      peer.voter = false;
      peer.leavingAt ??= state.configs.currentIndex;
    }
    this.list = [...this.peers.values()];
  }

  /**
   * Stops tracking removed peers. A peer is dropped once its removal is committed and the peer has
   * either been notified of the commit or become unreachable.
   */
  dropRemovedPeers(state: LeaderStateView): void {
    for (const peer of this.list) {
      if (peer.leavingAt === undefined || peer.leavingAt > state.commit) continue;
      const silent = state.ticks - peer.contactTick >= state.timing.electionTicks;
      if (silent || peer.sentCommit >= peer.leavingAt) this.peers.delete(peer.id);
    }
    if (this.list.length > this.peers.size) this.list = [...this.peers.values()];
  }

  /**
   * Returns the highest index persisted by a quorum. The leader counts only its own synced entries
   * (thesis §10.2.1).
   */
  matchedByQuorum(state: LeaderStateView): number {
    const scratch = this.#scratch;
    let count = 0;
    if (state.isVoter) scratch[count++] = state.out.stable;
    for (const peer of this.list) if (peer.voter) scratch[count++] = peer.match;
    return computeQuorumValue(scratch, count);
  }

  /** Returns the real time, in ticks, until which a quorum has granted the lease. */
  leasedByQuorum(state: LeaderStateView): number {
    const scratch = this.#scratch;
    let count = 0;
    if (state.isVoter) scratch[count++] = state.time + state.timing.leaseTicks;
    for (const peer of this.list) if (peer.voter) scratch[count++] = peer.leaseUntil;
    return computeQuorumValue(scratch, count);
  }

  /** Returns the latest read batch for which a quorum has confirmed leadership (thesis §6.4). */
  readsConfirmed(state: LeaderStateView): number {
    const scratch = this.#scratch;
    let count = 0;
    if (state.isVoter) scratch[count++] = Number.MAX_SAFE_INTEGER;
    for (const peer of this.list) if (peer.voter) scratch[count++] = peer.readAck;
    return computeQuorumValue(scratch, count);
  }

  /**
   * Returns the logical time, in ticks, at which the leader last heard from a quorum (thesis §6.2).
   */
  lastQuorumContact(state: LeaderStateView): number {
    const scratch = this.#scratch;
    let count = 0;
    if (state.isVoter) scratch[count++] = state.ticks;
    for (const peer of this.list) if (peer.voter) scratch[count++] = peer.contactTick;
    return computeQuorumValue(scratch, count);
  }
}

interface PendingRead {
  readonly batch: number;
  /**
   * The commit index at the time when the batch was queued. It is `undefined` until the leader has
   * committed an entry in the current term.
   */
  index: LogIndex | undefined;
}

/** Read batches waiting for a quorum to confirm leadership (thesis §6.4). */
class ReadQueue {
  readonly #waiting: PendingRead[] = [];

  /** The latest batch that has a read index and can be confirmed by a heartbeat, or 0 if none. */
  get newest(): number {
    for (let at = this.#waiting.length - 1; at >= 0; at--) {
      const waiting = this.#waiting[at];
      if (waiting?.index !== undefined) return waiting.batch;
    }
    return 0;
  }

  add(batch: number, index: LogIndex | undefined): void {
    this.#waiting.push({ batch, index });
  }

  /**
   * Assigns a read index to the batches that were waiting for the first commit of this term.
   * Returns true if any batch was waiting.
   */
  assignIndex(index: LogIndex): boolean {
    let begun = false;
    for (const waiting of this.#waiting) {
      if (waiting.index !== undefined) continue;
      waiting.index = index;
      begun = true;
    }
    return begun;
  }

  /** Removes and returns the oldest batch if it is confirmed. */
  take(confirmed: number): { readonly batch: number; readonly index: LogIndex } | undefined {
    const first = this.#waiting[0];
    if (first?.index === undefined || first.batch > confirmed) return undefined;
    this.#waiting.shift();
    return { batch: first.batch, index: first.index };
  }
}
