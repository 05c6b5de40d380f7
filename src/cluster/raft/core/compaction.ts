import { asLogIndex, type LogIndex } from "../../../lib/util/ids.ts";
import { MAX_RETAINED_LOG_BYTES } from "./limits.ts";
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
  if (upTo < state.log.firstIndex) return;
  state.log.compact(upTo);
  state.configs.compact(meta.index);
  state.out.push({ kind: "compact", upTo });
}

/**
 * Returns the highest index that may be compacted. If a peer is receiving a snapshot, the entries
 * after that snapshot are retained, unless the log is too large.
 */
function compactionLimit(state: RaftCoreState, index: LogIndex): LogIndex {
  let limit = index as number;
  if (state.lead === undefined || state.log.bytes > MAX_RETAINED_LOG_BYTES) return index;
  for (const peer of state.lead.list) {
    if (peer.sending === undefined || state.ticks - peer.contactTick >= state.timing.electionTicks)
      continue;
    limit = Math.min(limit, peer.sending.meta.index);
  }
  return asLogIndex(limit);
}
