import type { NodeId } from "../../../lib/util/ids.ts";
import type { LeaderState } from "./leadership.ts";
import type { Progress } from "./progress.ts";
import type { RaftCoreState } from "./state.ts";

/** Returns the recently responsive voter with the highest match index. */
export function findBestTransferTarget(
  state: RaftCoreState,
  lead: LeaderState,
): Progress | undefined {
  let best: Progress | undefined;
  for (const peer of lead.list) {
    if (
      !peer.voter ||
      !peer.responded ||
      state.ticks - peer.contactTick >= state.timing.electionTicks
    )
      continue;
    if (best === undefined || peer.match > best.match) best = peer;
  }
  return best;
}

/**
 * Starts a leadership transfer. Proposals are rejected while the target catches up (thesis §3.10).
 */
export function startLeadershipTransfer(
  state: RaftCoreState,
  lead: LeaderState,
  to: NodeId | undefined,
): void {
  const peer = to === undefined ? findBestTransferTarget(state, lead) : lead.peers.get(to);
  if (peer === undefined || !peer.voter) {
    const reason =
      to === undefined ? "no other voter is responding" : `server "${to}" is not another voter`;
    state.out.push({
      kind: "refused",
      code: "conflict",
      reason: `Cannot transfer leadership: ${reason}`,
    });
    return;
  }
  if (lead.transfer !== undefined) {
    state.out.push({
      kind: "refused",
      code: "conflict",
      reason: `Cannot transfer leadership: a transfer to "${lead.transfer.to}" is already in progress`,
    });
    return;
  }
  lead.transfer = { to: peer.id, startedAt: state.ticks, timeoutNowSent: false };
  state.out.push({
    kind: "accepted",
    first: state.log.lastIndex,
    last: state.log.lastIndex,
    term: state.term,
  });
  advanceLeadershipTransfer(state, lead);
}

/**
 * Sends TimeoutNow once the target has the whole log. Aborts the transfer after an election
 * timeout and the two round trips that it needs.
 */
export function advanceLeadershipTransfer(state: RaftCoreState, lead: LeaderState): void {
  const { transfer } = lead;
  if (transfer === undefined) return;
  const peer = lead.peers.get(transfer.to);
  if (peer === undefined || !peer.voter)
    return abortTransfer(state, lead, transfer.to, "it is no longer a voter");
  if (!transfer.timeoutNowSent && canTakeOver(state, peer)) {
    transfer.timeoutNowSent = true;
    lead.leaseBlocks.set(peer.id, state.time);
    state.out.send(peer.id, { kind: "timeout-now", term: state.term, sent: state.time });
  }
  if (state.ticks - transfer.startedAt >= state.timing.electionTicks + 2 * peer.roundTripTicks)
    abortTransfer(state, lead, transfer.to, "it did not take over in time");
}

/**
 * Reports whether the peer will have the whole log when TimeoutNow arrives. If an acknowledgement
 * takes longer than an election, it is enough that the entries are ahead on the same connection.
 */
function canTakeOver({ log, timing }: RaftCoreState, peer: Progress): boolean {
  const isAllSent = peer.state === "replicate" && peer.next > log.lastIndex;
  return peer.match === log.lastIndex || (isAllSent && peer.roundTripTicks >= timing.electionTicks);
}

function abortTransfer(state: RaftCoreState, lead: LeaderState, to: NodeId, reason: string): void {
  lead.transfer = undefined;
  state.out.push({ kind: "transfer-failed", to, reason });
}
