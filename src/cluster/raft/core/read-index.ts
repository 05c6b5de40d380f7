import type { CoreState } from "./state.ts";

/** Emits `read-ready` for the read batches that a quorum has confirmed. */
export function releaseReads(state: CoreState): void {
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
 * Returns whether the leader lease is valid `sinceTick` real ticks after the last tick (thesis
 * §6.4.1). The lease runs from the send time of a heartbeat that a quorum acknowledged, and those
 * servers withhold votes for longer than it lasts.
 *
 * There is no lease during a leadership transfer, which overrides vote withholding, or after the
 * leader removes itself, since the remaining servers may form a quorum alone.
 */
export function holdsLease(state: CoreState, sinceTick: number): boolean {
  const { lead } = state;
  if (
    lead === undefined ||
    state.halted ||
    !state.isVoter ||
    lead.transfer !== undefined ||
    state.commit < lead.termStart
  )
    return false;
  if (lead.leaseBlock !== undefined) {
    const { to, sent } = lead.leaseBlock;
    const peer = lead.peers.get(to);
    if (peer === undefined || peer.ackedSent <= sent) return false;
    lead.leaseBlock = undefined;
  }
  return state.time + sinceTick - lead.confirmedByQuorum(state) < state.timing.leaseTicks;
}
