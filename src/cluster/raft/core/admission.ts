// The core's part in admitting a server that may have forgotten votes or entries.
// spec/raft.qnt describes the protocol, and why it is safe.
import { asLogIndex, type NodeId } from "../../../lib/util/ids.ts";
import { appendEntries } from "./leader.ts";
import { becomeFollower } from "./roles.ts";
import { type RaftCoreState, UNKNOWN_FLOOR } from "./state.ts";
import type { LogPosition } from "./types.ts";

export function awaitAdmission(state: RaftCoreState): void {
  state.floor = UNKNOWN_FLOOR;
  // Damaged storage must not be written yet, and reports its damage again after a restart.
  if (state.term > 0) state.out.writeHardState(state.hardState);
  becomeFollower(state, state.term, undefined);
}

/** Forgets a peer's progress and appends its floor. Does nothing unless this server leads it. */
export function beginAdmission(state: RaftCoreState, id: NodeId): void {
  const { lead, term } = state;
  const peer = lead?.peers.get(id);
  if (lead === undefined || peer === undefined || lead.transfer !== undefined) return;
  const index = asLogIndex(state.log.lastIndex + 1);
  peer.match = asLogIndex(0);
  peer.responded = false;
  peer.toProbe(index);
  appendEntries(state, lead, [{ kind: "noop", term, index }]);
  state.out.push({ kind: "accepted", first: index, last: index, term });
}

export function handleAdmitted(state: RaftCoreState, leader: NodeId, floor: LogPosition): void {
  if (floor.term < state.term) return;
  becomeFollower(state, floor.term, leader);
  state.floor = floor;
  // The server may have voted in this term, and may have renewed this leader's lease.
  state.votedFor ??= leader;
  state.ticksSinceLeaderContact = 0;
  state.withholdForAnyLease();
  state.out.writeHardState(state.hardState);
}
