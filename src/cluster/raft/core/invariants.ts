import { assert } from "../../../lib/util/assert.ts";
import type { RaftCoreState } from "./state.ts";

/**
 * Asserts the invariants that must hold after every step (Raft paper, figure 3). Takes only
 * nanoseconds.
 */
export function checkInvariants(
  state: RaftCoreState,
  before: Pick<RaftCoreState, "term" | "commit">,
): void {
  assert(state.term >= before.term, "the term never decreases");
  assert(state.commit >= before.commit, "the commit index never decreases");
  assert(state.commit <= state.log.lastIndex, "the commit index is within the log");
  if (state.role !== "leader") return;
  assert(state.leader === state.id, "a leader records itself as the leader");
  assert(state.votedFor === state.id, "a leader has voted for itself in its term");
}
