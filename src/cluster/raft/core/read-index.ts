import type { RaftCoreState } from "./state.ts";

/** Emits `read-ready` for the read batches that a quorum has confirmed. */
export function releaseConfirmedReads(state: RaftCoreState): void {
  const { lead } = state;
  if (lead === undefined) return;
  const confirmed = lead.readsConfirmed(state);
  for (
    let read = lead.reads.take(confirmed);
    read !== undefined;
    read = lead.reads.take(confirmed)
  ) {
    state.out.push({ kind: "read-ready", batch: read.batch, index: read.index });
  }
}

/**
 * Returns whether the leader lease is valid (thesis §6.4.1). `sinceTick` is the real time since the
 * last tick, in ticks. The lease starts at the send time of a heartbeat that a quorum acknowledged,
 * and the servers in that quorum reject vote requests until after the lease expires.
 *
 * The lease is invalid during a leadership transfer, because followers then vote immediately. It is
 * also invalid after the leader removes itself, because the remaining servers may form a quorum
 * without the leader.
 */
export function hasValidLeaderLease(state: RaftCoreState, sinceTick: number): boolean {
  const { lead } = state;
  if (
    lead === undefined ||
    state.halted ||
    !state.isVoter ||
    lead.transfer !== undefined ||
    state.commit < lead.termStart
  )
    return false;
  if (lead.leaseBlocks.size > 0) {
    for (const [to, sent] of lead.leaseBlocks) {
      const peer = lead.peers.get(to);
      if (peer === undefined || peer.ackedSent <= sent) return false;
    }
    lead.leaseBlocks.clear();
  }
  return state.time + sinceTick < lead.leasedByQuorum(state);
}
