import { assertNever } from "../../../lib/util/assert.ts";
import type { ErrorCode } from "../../../lib/util/errors.ts";
import { asLogIndex, asTerm, type LogIndex, type NodeId } from "../../../lib/util/ids.ts";
import { campaign, handleLeaderUnreachable } from "./election.ts";
import { appendCommands, appendConfiguration, handOffLeadership } from "./leader.ts";
import type { LeaderState } from "./leadership.ts";
import {
  buildRaftConfiguration,
  planMembershipChange,
  validateRaftConfiguration,
} from "./membership.ts";
import { releaseConfirmedReads } from "./read-index.ts";
import { broadcastHeartbeat, handlePeerUnreachable } from "./replication.ts";
import { becomeFollower } from "./roles.ts";
import type { RaftCoreState } from "./state.ts";
import { startLeadershipTransfer } from "./transfer.ts";
import type { MembershipChange, RaftConfigurationServer, RaftLogEntry } from "./types.ts";

/**
 * Returns the leader state if this server can append. Otherwise emits a rejection and returns
 * `undefined`.
 */
function requireLeadership(state: RaftCoreState, action: string): LeaderState | undefined {
  const { lead } = state;
  if (lead === undefined)
    refuse(state, "not-leader", `Cannot ${action}: this server is not the leader`);
  else if (lead.transfer !== undefined)
    refuse(state, "not-leader", `Cannot ${action}: leadership is being transferred`);
  else return lead;
  return undefined;
}

function refuse(state: RaftCoreState, code: ErrorCode, reason: string): void {
  state.out.push({ kind: "refused", code, reason });
}

function accept(state: RaftCoreState, first: LogIndex): void {
  state.out.push({ kind: "accepted", first, last: state.log.lastIndex, term: state.term });
}

/** Appends commands to the leader's log (Raft paper §5.3). */
export function propose(state: RaftCoreState, commands: readonly Uint8Array[]): void {
  const lead = requireLeadership(state, "propose");
  if (lead === undefined) return;
  const first = asLogIndex(state.log.lastIndex + 1);
  appendCommands(state, lead, commands);
  accept(state, first);
}

/**
 * Applies a membership change. Only one change may be in progress at a time, and the leader must
 * first have committed an entry in its current term (thesis §4.1).
 */
export function changeMembership(state: RaftCoreState, change: MembershipChange): void {
  const lead = requireLeadership(state, "change the configuration");
  if (lead === undefined) return;
  const { configs } = state;
  if (state.commit < lead.termStart || configs.currentIndex > state.commit) {
    refuse(
      state,
      "conflict",
      "Cannot change the configuration: an earlier change is not committed yet",
    );
    return;
  }
  const plan = planMembershipChange(configs.current, change);
  switch (plan.kind) {
    case "refused":
      state.out.push(plan);
      return;
    case "nothing":
      state.out.push({
        kind: "accepted",
        first: configs.currentIndex,
        last: configs.currentIndex,
        term: state.term,
      });
      return;
    case "change":
      if (change.kind === "promote" && !isCaughtUp(state, lead, change.id)) {
        refuse(state, "conflict", `Cannot promote server "${change.id}": it has not caught up`);
        return;
      }
      appendConfiguration(state, lead, plan.configuration);
      accept(state, state.log.lastIndex);
      return;
    default:
      assertNever(plan);
  }
}

/**
 * Returns whether a peer is responsive and its log lags the leader's by at most one election
 * timeout (thesis §4.2.1).
 */
function isCaughtUp(state: RaftCoreState, lead: LeaderState, id: NodeId): boolean {
  if (id === state.id) return true;
  const peer = lead.peers.get(id);
  if (peer === undefined || !peer.responded || peer.state !== "replicate") return false;
  return (
    peer.match >= lead.caughtUpAt &&
    peer.match >= lead.termStart &&
    state.ticks - peer.contactTick < state.timing.electionTicks
  );
}

/**
 * Bootstraps a new cluster by writing the first log entry. Every bootstrapped server writes an
 * identical entry.
 */
export function bootstrap(
  state: RaftCoreState,
  servers: readonly RaftConfigurationServer[],
  epoch?: string,
): void {
  const problem = validateRaftConfiguration(servers);
  if (state.log.lastIndex > 0 || state.isRecovering)
    return refuse(state, "conflict", "Cannot bootstrap: this server has a log already");
  if (problem !== undefined) return refuse(state, "bad-request", `Cannot bootstrap: ${problem}`);
  const term = asTerm(1);
  if (state.term < term) becomeFollower(state, term, undefined);
  const entry: RaftLogEntry = {
    kind: "config",
    term,
    index: asLogIndex(1),
    configuration: buildRaftConfiguration(servers, { epoch }),
  };
  state.log.append([entry]);
  state.configs.append([entry]);
  state.out.writeEntries([entry]);
  accept(state, entry.index);
  if (state.soleVoter) campaign(state, false);
  // there is no leader yet, so campaign on the next tick
  else state.electionElapsed = state.electionTimeout;
}

/**
 * Starts a ReadIndex request, confirming leadership with an immediate heartbeat round (thesis
 * §6.4).
 */
export function requestReadIndex(state: RaftCoreState, batch: number): void {
  const { lead } = state;
  if (lead === undefined)
    return refuse(state, "not-leader", "Cannot read: this server is not the leader");
  const begun = state.commit >= lead.termStart;
  lead.reads.add(batch, begun ? state.commit : undefined);
  if (!begun) return;
  releaseConfirmedReads(state);
  if (lead.reads.newest > 0) broadcastHeartbeat(state, lead);
}

/** Starts a leadership transfer (thesis §3.10). */
export function transferLeadership(state: RaftCoreState, to: NodeId | undefined): void {
  if (state.lead === undefined)
    refuse(state, "not-leader", "Cannot transfer leadership: this server is not the leader");
  else startLeadershipTransfer(state, state.lead, to);
}

/** Handles a refused or broken connection to a server. */
export function handleServerUnreachable(state: RaftCoreState, id: NodeId): void {
  const peer = state.lead?.peers.get(id);
  if (peer !== undefined) handlePeerUnreachable(state, peer);
  handleLeaderUnreachable(state, id);
}

/** Hands off leadership without waiting and halts the core permanently. */
export function resign(state: RaftCoreState): void {
  if (state.lead !== undefined) handOffLeadership(state, state.lead);
  becomeFollower(state, state.term, undefined);
  state.halted = true;
}
