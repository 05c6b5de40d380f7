import { asLogIndex, type LogIndex, type NodeId } from "../../../lib/util/ids.ts";
import { MAX_INFLIGHT_BYTES, MAX_INFLIGHT_MESSAGES } from "./limits.ts";
import type { SnapshotMeta } from "./types.ts";

/**
 * Replication state of a peer. In `probe`, the match index is unknown and appends are sent one at a
 * time. In `replicate`, appends are pipelined. In `snapshot`, the entries that the peer needs have
 * been compacted.
 */
export type ProgressState = "probe" | "replicate" | "snapshot";

/** An outgoing snapshot transfer. */
export interface OutgoingSnapshot {
  readonly meta: SnapshotMeta;
  readonly sizeBytes: number;
  /** Bytes that the peer has acknowledged. */
  acked: number;
  /** Bytes handed to the transport. */
  sent: number;
  /** Logical time, in ticks, at which the transfer last made progress. */
  progressAt: number;
}

/**
 * The leader's replication progress for one peer: nextIndex and matchIndex in the Raft paper,
 * figure 2.
 */
export class Progress {
  readonly id: NodeId;
  voter: boolean;
  /**
   * Index of the entry that removes this peer. Replication continues until that entry is committed.
   */
  leavingAt: LogIndex | undefined;
  state: ProgressState = "probe";
  match: LogIndex = asLogIndex(0);
  next: LogIndex;
  /**
   * In the `probe` state, the time in elapsed ticks at which the unacknowledged append was sent.
   */
  pausedAt: number | undefined;
  /** The highest commit index sent to the peer. */
  sentCommit = 0;
  /**
   * Logical time, in ticks, of the peer's last response. `ackedSent` is the send time of the latest
   * heartbeat that the peer acknowledged, and `readAck` is the latest read batch that it
   * acknowledged.
   */
  contactTick: number;
  ackedSent = -1;
  readAck = 0;
  /** The round trip of the last heartbeat that the peer acknowledged. */
  roundTripTicks = 0;
  /** The real time, in ticks, until which the peer refuses to vote for another candidate. */
  leaseUntil = 0;
  /** Whether the peer has responded in this term. */
  responded = false;
  /**
   * The peer's match index at its last heartbeat response. If the index has not advanced by the
   * next response, an append was probably lost.
   */
  matchAtHeartbeat = -1;
  sending: OutgoingSnapshot | undefined;
  readonly #inflightLastIndexes: number[] = [];
  readonly #inflightSizes: number[] = [];
  #inflightBytes = 0;

  constructor(id: NodeId, voter: boolean, next: LogIndex, tick: number) {
    this.id = id;
    this.voter = voter;
    this.next = next;
    this.contactTick = tick;
  }

  /** Whether flow control allows another append. */
  get ready(): boolean {
    if (this.state === "replicate")
      return (
        this.#inflightLastIndexes.length < MAX_INFLIGHT_MESSAGES &&
        this.#inflightBytes < MAX_INFLIGHT_BYTES
      );
    return this.state === "probe" && this.pausedAt === undefined;
  }

  get inflight(): number {
    return this.#inflightLastIndexes.length;
  }

  /** Records that an append ending at `last` was sent. */
  sentUpTo(last: LogIndex, bytes: number, time: number): void {
    if (this.state === "probe") {
      this.pausedAt = time;
      return;
    }
    this.next = asLogIndex(last + 1);
    this.#inflightLastIndexes.push(last);
    this.#inflightSizes.push(bytes);
    this.#inflightBytes += bytes;
  }

  /** Records that the peer has synced the log up to `match`. */
  acked(match: LogIndex): void {
    if (match > this.match) this.match = match;
    if (this.next <= match) this.next = asLogIndex(match + 1);
    let done = 0;
    while (
      done < this.#inflightLastIndexes.length &&
      (this.#inflightLastIndexes[done] as number) <= match
    )
      this.#inflightBytes -= this.#inflightSizes[done++] as number;
    if (done > 0) {
      this.#inflightLastIndexes.splice(0, done);
      this.#inflightSizes.splice(0, done);
    }
  }

  toProbe(next: LogIndex): void {
    this.#enter("probe");
    this.next = next;
  }

  toReplicate(): void {
    this.#enter("replicate");
    this.next = asLogIndex(this.match + 1);
  }

  toSnapshot(sending: OutgoingSnapshot): void {
    this.#enter("snapshot");
    this.sending = sending;
  }

  #enter(state: ProgressState): void {
    this.state = state;
    this.pausedAt = undefined;
    this.sending = undefined;
    this.#inflightLastIndexes.length = 0;
    this.#inflightSizes.length = 0;
    this.#inflightBytes = 0;
  }
}
