import { assert } from "../../../lib/util/assert.ts";
import type { NodeId } from "../../../lib/util/ids.ts";
import type { SnapshotChunk } from "./messages.ts";
import type { IncomingSnapshot, RaftCoreState } from "./state.ts";
import type { SnapshotMeta } from "./types.ts";

/**
 * Handles a snapshot chunk (Raft paper §7). The caller must already have accepted the sender as
 * leader.
 */
export function handleSnapshotChunk(
  state: RaftCoreState,
  from: NodeId,
  chunk: SnapshotChunk,
): void {
  const { meta } = chunk;
  if (meta.index <= state.commit || state.log.termAt(meta.index) === meta.term) {
    // The local log already contains the snapshot's entries, so skip the transfer (Raft paper,
    // figure 13, step 6). A snapshot contains only committed entries, so the commit index can
    // advance.
    if (meta.index > state.commit) state.commit = meta.index;
    state.out.sendPersisted(from, { kind: "append-ok", term: state.term, match: meta.index });
    return;
  }
  // The snapshot does not wait for the log's writes. If it outlived its term in a crash, this server
  // would follow an earlier leader again. The leader repeats a chunk that is not acknowledged.
  if (!state.out.isHardStateStable) return;
  const receiving = sameSnapshot(state.receiving, from, chunk)
    ? state.receiving
    : startReceiving(state, from, chunk);
  if (receiving === undefined || chunk.offset !== receiving.accepted || receiving.complete) {
    acknowledge(state, from, meta, receiving?.written ?? 0);
    return;
  }
  receiving.accepted += chunk.data.length;
  receiving.complete = receiving.accepted === receiving.sizeBytes;
  const { sizeBytes, offset, data } = chunk;
  if (data.length > 0 || receiving.complete)
    state.out.push({
      kind: "receive-chunk",
      meta,
      sizeBytes,
      offset,
      data,
      last: receiving.complete,
    });
  else acknowledge(state, from, meta, receiving.written);
}

function sameSnapshot(
  receiving: IncomingSnapshot | undefined,
  from: NodeId,
  { meta, sizeBytes }: SnapshotChunk,
): boolean {
  if (receiving === undefined) return false;
  return (
    receiving.from === from &&
    receiving.meta.index === meta.index &&
    receiving.meta.term === meta.term &&
    receiving.sizeBytes === sizeBytes
  );
}

/**
 * Starts receiving a new snapshot. Returns `undefined` if the chunk's offset is not 0 or another
 * snapshot is being restored.
 */
function startReceiving(
  state: RaftCoreState,
  from: NodeId,
  { meta, sizeBytes, offset }: SnapshotChunk,
): IncomingSnapshot | undefined {
  const { receiving } = state;
  if (offset !== 0 || receiving?.complete === true) return undefined;
  state.receiving = { from, meta, sizeBytes, accepted: 0, written: 0, complete: false };
  return state.receiving;
}

export function handleChunkWritten(state: RaftCoreState, index: number, offset: number): void {
  const { receiving } = state;
  if (receiving === undefined || receiving.meta.index !== index || offset > receiving.accepted)
    return;
  receiving.written = offset;
  acknowledge(state, receiving.from, receiving.meta, offset);
}

/** Updates the log and configuration after a snapshot has been restored. */
export function handleSnapshotInstalled(
  state: RaftCoreState,
  meta: SnapshotMeta,
  sizeBytes: number,
): void {
  const from = state.receiving?.from;
  state.receiving = undefined;
  if (state.snapshot === undefined || state.snapshot.meta.index < meta.index)
    state.snapshot = { meta, sizeBytes };
  if (state.log.termAt(meta.index) !== meta.term && meta.index > state.commit) {
    assert(state.role !== "leader", "a leader never gives up its log for a snapshot");
    if (state.log.lastIndex > meta.index) state.out.truncateFrom(meta.index + 1);
    state.log.reset(meta.index, meta.term);
    state.configs.reset(meta);
    state.out.stableAt(meta.index);
    state.out.push({ kind: "compact", upTo: meta.index });
  }
  if (meta.index > state.commit) state.commit = meta.index;
  if (from !== undefined && state.role === "follower") {
    state.out.sendPersisted(from, { kind: "append-ok", term: state.term, match: meta.index });
  }
}

export function handleSnapshotInstallFailed(state: RaftCoreState, index: number): void {
  const { receiving } = state;
  if (receiving === undefined || receiving.meta.index !== index) return;
  state.receiving = undefined;
  state.out.send(receiving.from, {
    kind: "snapshot-ack",
    term: state.term,
    index: receiving.meta.index,
    offset: 0,
    failed: true,
  });
}

function acknowledge(state: RaftCoreState, to: NodeId, meta: SnapshotMeta, offset: number): void {
  state.out.send(to, {
    kind: "snapshot-ack",
    term: state.term,
    index: meta.index,
    offset,
    failed: false,
  });
}
