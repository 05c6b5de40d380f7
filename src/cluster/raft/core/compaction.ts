import { assert } from "../../../lib/util/assert.ts";
import { asLogIndex, type LogIndex } from "../../../lib/util/ids.ts";
import type { RaftCoreState } from "./state.ts";
import type { SnapshotMeta } from "./types.ts";

/**
 * Returns the metadata for a snapshot at `index`, or `undefined` if that entry is uncommitted or
 * compacted.
 */
export function getSnapshotMetaAtIndex(
  state: RaftCoreState,
  index: LogIndex,
): SnapshotMeta | undefined {
  const term = state.log.termAt(index);
  if (term === undefined || index === 0 || index > state.commit) return undefined;
  const indexed = state.configs.at(index);
  return { index, term, configuration: indexed.configuration, configurationIndex: indexed.index };
}

/**
 * Compacts the log after a snapshot, retaining trailing entries for slow followers (Raft paper §7).
 */
export function handleSnapshotSaved(
  state: RaftCoreState,
  meta: SnapshotMeta,
  sizeBytes: number,
): void {
  if (state.snapshot !== undefined && state.snapshot.meta.index >= meta.index) return;
  state.snapshot = { meta, sizeBytes };
  const upTo = state.log.getCompactionIndex(state.tail, compactionLimit(state, meta.index));
  compact(state, upTo, meta.index);
}

/**
 * Shortens the trailing log to `tailBytes` to free space. A leader retains the entries that a peer
 * is still fetching, because that peer would otherwise need a whole snapshot.
 */
export function trimLog(state: RaftCoreState, tailBytes: number): void {
  if (state.snapshot === undefined) return;
  const { index } = state.snapshot.meta;
  let limit = compactionLimit(state, index);
  for (const peer of state.lead?.list ?? [])
    if (peer.state === "replicate" && peer.match < limit) limit = peer.match;
  const tail = { entries: state.tail.entries, bytes: tailBytes };
  compact(state, state.log.getCompactionIndex(tail, limit), index);
}

function compact(state: RaftCoreState, upTo: LogIndex, snapshotIndex: LogIndex): void {
  if (upTo < state.log.firstIndex) return;
  assert(upTo <= snapshotIndex, "a stored snapshot covers the entries that are compacted");
  assert(snapshotIndex <= state.commit, "a snapshot has only committed entries");
  state.log.compact(upTo);
  state.configs.compact(snapshotIndex);
  state.out.push({ kind: "compact", upTo });
}

/**
 * Returns the highest index that may be compacted. If a peer is receiving a snapshot, the entries
 * after that snapshot are retained, unless the log is too large.
 */
function compactionLimit(state: RaftCoreState, index: LogIndex): LogIndex {
  let limit = index as number;
  if (state.lead === undefined || state.log.bytes > state.retainedLogBytes) return index;
  for (const peer of state.lead.list) {
    if (peer.sending === undefined || state.ticks - peer.contactTick >= state.timing.electionTicks)
      continue;
    limit = Math.min(limit, peer.sending.meta.index);
  }
  return asLogIndex(limit);
}
