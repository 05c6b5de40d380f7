import { assert } from "../../../lib/util/assert.ts";
import { asLogIndex } from "../../../lib/util/ids.ts";
import { SNAPSHOT_CHUNK_BYTES, SNAPSHOT_WINDOW_BYTES } from "./limits.ts";
import type { SnapshotAck } from "./messages.ts";
import type { Progress } from "./progress.ts";
import type { RaftCoreState } from "./state.ts";

/**
 * Starts sending a snapshot to a peer whose missing entries have been compacted (Raft paper §7).
 */
export function startSnapshotTransfer(state: RaftCoreState, peer: Progress): void {
  const { snapshot } = state;
  assert(snapshot !== undefined, "compacted entries are covered by a snapshot");
  peer.toSnapshot({
    meta: snapshot.meta,
    sizeBytes: snapshot.sizeBytes,
    acked: 0,
    sent: 0,
    progressAt: state.ticks,
  });
  if (snapshot.sizeBytes === 0) requestOffset(state, peer);
  else sendSnapshotChunks(state, peer);
}

/** Sends chunks until the flow control window is full. */
function sendSnapshotChunks(state: RaftCoreState, peer: Progress): void {
  const { sending } = peer;
  if (sending === undefined) return;
  while (sending.sent < sending.sizeBytes && sending.sent - sending.acked < SNAPSHOT_WINDOW_BYTES) {
    const length = Math.min(SNAPSHOT_CHUNK_BYTES, sending.sizeBytes - sending.sent);
    pushChunk(state, peer, sending.sent, length);
    sending.sent += length;
  }
}

/**
 * Handles a snapshot ack. If the acknowledged offset has decreased, the peer has lost data and the
 * leader resends from that offset.
 */
export function handleSnapshotAck(state: RaftCoreState, peer: Progress, ack: SnapshotAck): void {
  const { sending } = peer;
  if (sending === undefined || sending.meta.index !== ack.index || ack.offset > sending.sizeBytes)
    return;
  if (ack.offset === sending.acked && !ack.failed) return;
  if (ack.offset < sending.acked) sending.sent = ack.offset;
  sending.acked = ack.offset;
  sending.progressAt = state.ticks;
  if (isSuperseded(state, peer)) startSnapshotTransfer(state, peer);
  else if (ack.failed) {
    // The peer failed to write or restore the snapshot. Make `retryStalledSnapshot` wait one extra
    // election timeout before it retries.
    sending.progressAt = state.ticks + state.timing.electionTicks;
    sending.sent = ack.offset;
  } else sendSnapshotChunks(state, peer);
}

/**
 * Resumes a stalled snapshot transfer from the last acknowledged offset. If the peer has already
 * acknowledged every byte, there is nothing to resend, so the leader queries the peer's current
 * offset.
 */
export function retryStalledSnapshot(state: RaftCoreState, peer: Progress): void {
  const { sending } = peer;
  if (sending === undefined || state.ticks - sending.progressAt < state.timing.withholdTicks)
    return;
  sending.progressAt = state.ticks;
  sending.sent = sending.acked;
  if (isSuperseded(state, peer)) startSnapshotTransfer(state, peer);
  else if (sending.acked === sending.sizeBytes) requestOffset(state, peer);
  else sendSnapshotChunks(state, peer);
}

/**
 * Returns whether a transfer must restart with a newer snapshot. This is the case if the log has
 * been compacted beyond the snapshot that is being sent. `compactionLimit` normally prevents that,
 * so that transfers can finish on a busy cluster.
 */
function isSuperseded(state: RaftCoreState, peer: Progress): boolean {
  const { sending } = peer;
  if (sending === undefined || state.snapshot === undefined) return false;
  return (
    state.snapshot.meta.index > sending.meta.index &&
    state.log.termAt(sending.meta.index) === undefined
  );
}

/** Restarts a snapshot transfer with the latest snapshot if the file being sent is missing. */
export function handleSnapshotMissing(state: RaftCoreState, peer: Progress, index: number): void {
  const { sending } = peer;
  if (sending === undefined || sending.meta.index !== index) return;
  if (state.snapshot !== undefined && state.snapshot.meta.index > index)
    startSnapshotTransfer(state, peer);
  else {
    peer.toProbe(asLogIndex(peer.match + 1));
    peer.pausedAt = state.time; // Pause probing until the peer acknowledges a heartbeat.
  }
}

function requestOffset(state: RaftCoreState, peer: Progress): void {
  if (peer.sending !== undefined) pushChunk(state, peer, peer.sending.acked, 0);
}

function pushChunk(state: RaftCoreState, peer: Progress, offset: number, length: number): void {
  const { sending } = peer;
  if (sending === undefined) return;
  const { meta, sizeBytes } = sending;
  state.out.push({
    kind: "send-chunk",
    to: peer.id,
    term: state.term,
    meta,
    sizeBytes,
    offset,
    length,
  });
}
