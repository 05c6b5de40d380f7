import type { NodeId } from "../../../lib/util/ids.ts";
import { asTerm } from "../../../lib/util/ids.ts";
import { becomeLeader } from "./leader.ts";
import type { TimeoutNow, VoteRequest, VoteResponse } from "./messages.ts";
import { becomeFollower } from "./roles.ts";
import type { RaftCoreState } from "./state.ts";
import { VoteTracker } from "./votes.ts";

/** Returns the number of ticks until a non-leader may start an election or forgets its leader. */
export function getTicksUntilElection(state: RaftCoreState): number {
  const remaining = state.electionTimeout - state.electionElapsed;
  if (!state.mayCampaign) return state.leader === undefined ? Number.POSITIVE_INFINITY : remaining;
  if (state.soleVoter) return 1;
  const untilTimeout =
    state.role === "follower" && state.disconnectTimeout !== undefined
      ? Math.min(remaining, state.disconnectTimeout - state.ticksSinceLeaderContact)
      : remaining;
  if (state.withholdUntil === 0) return untilTimeout;
  // A candidate votes for itself, so it must not campaign while it withholds votes. The jitter
  // keeps the followers of one leader from all campaigning at the same tick.
  const jitter = state.electionTimeout % Math.ceil(state.timing.withholdTicks / 2);
  return Math.max(untilTimeout, state.withholdUntil + jitter - state.ticks);
}

/** Advances the election timer of a non-leader. */
export function tickElection(state: RaftCoreState, counted: number): void {
  state.ticksSinceLeaderContact += counted;
  state.electionElapsed += counted;
  if (!state.mayCampaign) {
    if (state.electionElapsed >= state.electionTimeout) state.leader = undefined;
  } else if (state.soleVoter) {
    if (state.role !== "candidate" && !state.withholding) campaign(state, false);
  } else if (getTicksUntilElection(state) <= 0) preCampaign(state);
}

/**
 * Shortens the election timeout after the connection to the leader breaks, so that the follower
 * campaigns as soon as the leader's lease has expired.
 */
export function handleLeaderUnreachable(state: RaftCoreState, id: NodeId): void {
  if (state.role !== "follower" || state.leader !== id || state.disconnectTimeout !== undefined)
    return;
  const spread = Math.ceil(state.timing.withholdTicks / 2);
  state.disconnectTimeout =
    Math.max(state.ticksSinceLeaderContact, state.timing.withholdTicks) + 1 + state.random(spread);
}

/**
 * Starts a pre-vote, which checks that an election could be won before incrementing the term
 * (thesis §9.6).
 */
function preCampaign(state: RaftCoreState): void {
  beginRound(state, "pre-candidate");
  state.votes = new VoteTracker(undefined);
  state.votes.record(state.id, true);
  requestVotes(state, { pre: true, force: false });
}

/**
 * Starts an election (Raft paper §5.2). Vote requests do not wait for the new term to be persisted,
 * but the server's own vote does.
 */
export function campaign(state: RaftCoreState, force: boolean): void {
  beginRound(state, "candidate");
  state.term = asTerm(state.term + 1);
  state.votedFor = state.id;
  state.lastHeartbeatSent = -1;
  state.out.writeHardState(state.hardState);
  state.votes = new VoteTracker(state.out.sequence);
  requestVotes(state, { pre: false, force });
}

/**
 * Starts an election round. Its timeout is shorter than a follower's election timeout, because
 * there is no leader that an early retry could disrupt.
 */
function beginRound(state: RaftCoreState, role: "pre-candidate" | "candidate"): void {
  state.role = role;
  state.leader = undefined;
  state.disconnectTimeout = undefined;
  state.electionElapsed = 0;
  state.electionTimeout = state.timing.withholdTicks + state.random(state.timing.withholdTicks);
}

function requestVotes(
  state: RaftCoreState,
  { pre, force }: { readonly pre: boolean; readonly force: boolean },
): void {
  const { log } = state;
  const term = pre ? asTerm(state.term + 1) : state.term;
  const request: VoteRequest = {
    kind: "vote-request",
    term,
    pre,
    force,
    lastIndex: log.lastIndex,
    lastTerm: log.lastTerm,
  };
  // A candidate that crashes before its sync can campaign in the same term again, and count a late
  // vote. So it asks only for a log that survives the crash.
  const mustWait = !pre && state.out.stable < log.lastIndex;
  for (const { id, suffrage } of state.configs.current.servers) {
    if (suffrage !== "voter" || id === state.id) continue;
    if (mustWait) state.out.sendPersisted(id, request);
    else state.out.send(id, request);
  }
}

/**
 * Returns whether this server must ignore a vote request, including the request's term. Requests
 * are ignored while a leader lease may still be valid (thesis §4.2.3).
 */
export function shouldIgnoreVoteRequest(state: RaftCoreState, request: VoteRequest): boolean {
  return !request.pre && !request.force && state.withholding;
}

export function handleVoteRequest(state: RaftCoreState, from: NodeId, request: VoteRequest): void {
  const upToDate =
    state.log.isUpToDate(request.lastIndex, request.lastTerm) &&
    state.reachesFloor(request.lastIndex, request.lastTerm);
  if (request.pre) {
    const granted = request.term > state.term && upToDate && !state.withholding;
    state.out.send(from, {
      kind: "vote-response",
      term: granted ? request.term : state.term,
      pre: true,
      granted,
    });
    // Two simultaneous pre-candidates would both win, and then split the vote.
    if (granted && state.role === "pre-candidate" && from < state.id) abandonRound(state);
    return;
  }
  const free = state.votedFor === undefined || state.votedFor === from;
  const granted =
    request.term === state.term &&
    free &&
    upToDate &&
    state.role === "follower" &&
    (request.force || !state.withholding);
  if (granted) {
    state.electionElapsed = 0;
    if (state.votedFor === undefined) {
      state.votedFor = from;
      state.out.writeHardState(state.hardState);
    }
  }
  state.out.sendPersisted(from, { kind: "vote-response", term: state.term, pre: false, granted });
}

export function handleVoteResponse(
  state: RaftCoreState,
  from: NodeId,
  response: VoteResponse,
): void {
  if (response.pre) {
    if (state.role !== "pre-candidate" || (response.granted && response.term !== state.term + 1))
      return;
  } else if (state.role !== "candidate" || response.term !== state.term) return;
  state.votes?.record(from, response.granted);
  countVotes(state);
}

/** Counts the server's own vote once it has been persisted. */
export function handleOwnVotePersisted(state: RaftCoreState, sequence: number): void {
  const own = state.votes?.ownSequence;
  if (state.role !== "candidate" || own === undefined || own > sequence) return;
  state.votes?.record(state.id, true);
  countVotes(state);
}

function countVotes(state: RaftCoreState): void {
  const outcome = state.votes?.tally(state.configs.current, state.isAtEpochStart);
  if (outcome === "won") {
    if (state.role === "pre-candidate") campaign(state, false);
    else becomeLeader(state);
  } else if (outcome === "lost") abandonRound(state);
}

/** Preserves the election timer, so that this server does not start another round immediately. */
function abandonRound(state: RaftCoreState): void {
  const { electionElapsed, electionTimeout } = state;
  becomeFollower(state, state.term, undefined);
  state.electionElapsed = electionElapsed;
  state.electionTimeout = electionTimeout;
}

/**
 * Handles TimeoutNow by starting an election (thesis §3.10). Ignores the message if this server has
 * received no heartbeat in this term. Also ignores it if a heartbeat that was sent later has
 * already arrived, because the leader may have regained its lease.
 */
export function handleTimeoutNow(state: RaftCoreState, from: NodeId, message: TimeoutNow): void {
  if (
    message.term !== state.term ||
    state.role !== "follower" ||
    state.leader !== from ||
    !state.isVoter ||
    state.isRecovering
  )
    return;
  if (state.lastHeartbeatSent >= 0 && message.sent >= state.lastHeartbeatSent)
    campaign(state, true);
}
