import { assert } from "../../../lib/util/assert.ts";
import { asLogIndex, asTerm, type NodeId, type Term } from "../../../lib/util/ids.ts";
import type { RaftCoreState } from "./state.ts";

const ZERO = asLogIndex(0);
const NO_TERM = asTerm(0);

/** Becomes a follower, adopting `term` if it is higher (Raft paper §5.1). */
export function becomeFollower(state: RaftCoreState, term: Term, leader: NodeId | undefined): void {
  if (term > state.term) {
    state.term = term;
    state.votedFor = undefined;
    state.lastHeartbeatSent = -1;
    state.out.writeHardState(state.hardState);
  }
  // A leader that steps down gives up its lease, and no other server holds a lease. This server may
  // therefore grant votes immediately.
  if (state.role === "leader") state.ticksSinceLeaderContact = state.timing.withholdTicks;
  state.role = "follower";
  state.lead = undefined;
  state.votes = undefined;
  state.disconnectTimeout = undefined;
  state.leader = leader;
  state.resetElectionTimer();
}

/** Records contact from a leader. If its term is stale, sends a rejection and returns false. */
export function acceptLeader(state: RaftCoreState, from: NodeId, term: Term): boolean {
  if (term < state.term) {
    // Reject a leader with a stale term (Raft paper §5.1). The rejection also lets this server
    // rejoin if its term increased during a partition (thesis §9.6).
    state.out.sendPersisted(from, {
      kind: "append-reject",
      term: state.term,
      prevIndex: ZERO,
      conflictIndex: ZERO,
      conflictTerm: NO_TERM,
    });
    return false;
  }
  assert(state.role !== "leader", "a term has one leader");
  if (state.role !== "follower") becomeFollower(state, term, from);
  assert(state.leader === undefined || state.leader === from, "a term has one leader");
  state.leader = from;
  state.ticksSinceLeaderContact = 0;
  state.electionElapsed = 0;
  state.disconnectTimeout = undefined;
  return true;
}
