import { asLogIndex } from "../../../lib/util/ids.ts";
import { LeaderState } from "./leadership.ts";
import { releaseConfirmedReads } from "./read-index.ts";
import { broadcastHeartbeat, cacheAppendMessage, replicate } from "./replication.ts";
import { becomeFollower } from "./roles.ts";
import type { RaftCoreState } from "./state.ts";
import { advanceLeadershipTransfer, findBestTransferTarget } from "./transfer.ts";
import type { RaftConfiguration, RaftLogEntry } from "./types.ts";

/**
 * Becomes leader, appends a no-op entry for the new term and broadcasts a heartbeat (Raft paper
 * §5.2, §8).
 */
export function becomeLeader(state: RaftCoreState): void {
  state.role = "leader";
  state.leader = state.id;
  state.votes = undefined;
  state.ticksSinceLeaderContact = 0;
  const termStart = asLogIndex(state.log.lastIndex + 1);
  const lead = new LeaderState(termStart);
  state.lead = lead;
  lead.syncPeers(state);
  appendEntries(state, lead, [{ kind: "noop", term: state.term, index: termStart }]);
  broadcastHeartbeat(state, lead);
}

export function appendCommands(
  state: RaftCoreState,
  lead: LeaderState,
  commands: readonly Uint8Array[],
): void {
  const entries: RaftLogEntry[] = [];
  let index = state.log.lastIndex as number;
  for (let at = 0; at < commands.length; at++) {
    entries.push({
      kind: "command",
      term: state.term,
      index: asLogIndex(++index),
      data: commands[at] as Uint8Array,
    });
  }
  appendEntries(state, lead, entries);
}

/** Appends a configuration entry, which takes effect immediately (thesis §4.1). */
export function appendConfiguration(
  state: RaftCoreState,
  lead: LeaderState,
  configuration: RaftConfiguration,
): void {
  const entry: RaftLogEntry = {
    kind: "config",
    term: state.term,
    index: asLogIndex(state.log.lastIndex + 1),
    configuration,
  };
  state.configs.append([entry]);
  // Update the peers first, so that a new peer's replication starts at this entry.
  lead.syncPeers(state);
  state.log.append([entry]);
  state.out.writeEntries([entry]);
  for (const peer of lead.list) replicate(state, lead, peer);
}

export function appendEntries(
  state: RaftCoreState,
  lead: LeaderState,
  entries: readonly RaftLogEntry[],
): void {
  state.log.append(entries);
  state.out.writeEntries(entries);
  cacheAppendMessage(state, lead, entries);
  for (let at = 0; at < lead.list.length; at++) {
    const peer = lead.list[at];
    if (peer !== undefined) replicate(state, lead, peer);
  }
}

/**
 * Advances the leader's timers. Heartbeats use `elapsed`, so one is sent immediately after a late
 * tick.
 */
export function tickLeader(
  state: RaftCoreState,
  lead: LeaderState,
  { elapsed, counted }: { readonly elapsed: number; readonly counted: number },
): void {
  const { timing } = state;
  lead.markElapsed += counted;
  if (lead.markElapsed >= timing.electionTicks) {
    lead.markElapsed = 0;
    lead.caughtUpAt = lead.lastIndexMark;
    lead.lastIndexMark = state.log.lastIndex;
  }
  lead.heartbeatElapsed += elapsed;
  if (lead.heartbeatElapsed >= getHeartbeatInterval(state, lead)) {
    if (state.ticks - lead.lastQuorumContact(state) >= timing.electionTicks) {
      // CheckQuorum: step down if the leader has not heard from a quorum within an election timeout
      // (thesis §6.2). Followers that still hear this leader need not wait for their own timeout.
      const [successor] = lead.list.filter(({ voter }) => voter).sort((a, b) => b.match - a.match);
      if (successor !== undefined)
        state.out.send(successor.id, { kind: "timeout-now", term: state.term, sent: state.time });
      becomeFollower(state, state.term, undefined);
      return;
    }
    lead.isIdle = isGroupIdle(state, lead);
    broadcastHeartbeat(state, lead);
    lead.dropRemovedPeers(state);
  }
  advanceLeadershipTransfer(state, lead);
}

/** Returns the number of ticks between the last heartbeat and the next. */
export function getHeartbeatInterval({ timing }: RaftCoreState, lead: LeaderState): number {
  return lead.isIdle ? timing.idleHeartbeatTicks : timing.heartbeatTicks;
}

/**
 * Returns whether every peer acknowledged the last heartbeat and already had the whole log then.
 * Heartbeats also drive retransmission, so they must stay frequent in any other state.
 */
function isGroupIdle(state: RaftCoreState, lead: LeaderState): boolean {
  const lastHeartbeatAt = state.time - lead.heartbeatElapsed;
  return (
    lead.transfer === undefined &&
    lead.list.every(
      (peer) => peer.ackedSent >= lastHeartbeatAt && peer.matchAtHeartbeat === state.log.lastIndex,
    )
  );
}

/**
 * Advances the commit index to the highest entry of the current term that a quorum has persisted
 * (Raft paper §5.4.2).
 */
export function advanceCommit(state: RaftCoreState, lead: LeaderState): void {
  const matched = lead.matchedByQuorum(state);
  if (matched <= state.commit || state.log.termAt(matched) !== state.term) return;
  const before = state.commit;
  state.commit = asLogIndex(matched);
  if (before < lead.termStart && lead.reads.assignIndex(state.commit)) {
    broadcastHeartbeat(state, lead);
    releaseConfirmedReads(state);
  }
  if (state.commit === state.log.lastIndex) broadcastCommit(state, lead);
  if (before < state.configs.currentIndex && state.commit >= state.configs.currentIndex)
    configurationCommitted(state, lead);
}

/** Sends the commit index in its own message because no append is pending to carry it. */
function broadcastCommit(state: RaftCoreState, lead: LeaderState): void {
  for (let at = 0; at < lead.list.length; at++) {
    const peer = lead.list[at];
    if (peer === undefined || peer.state !== "replicate") continue;
    const known = asLogIndex(Math.min(peer.match, state.commit));
    if (known <= peer.sentCommit) continue;
    peer.sentCommit = known;
    state.out.send(peer.id, { kind: "commit", term: state.term, commit: known });
  }
}

/**
 * Steps down and hands off leadership once the leader's own removal is committed (thesis §4.2.2).
 * Otherwise confirms pending reads, because no response will do so if the leader is now alone.
 */
function configurationCommitted(state: RaftCoreState, lead: LeaderState): void {
  if (state.isVoter) return releaseConfirmedReads(state);
  broadcastHeartbeat(state, lead);
  handOffLeadership(state, lead);
  becomeFollower(state, state.term, undefined);
}

/** Sends TimeoutNow to the best successor without waiting for the outcome. */
export function handOffLeadership(state: RaftCoreState, lead: LeaderState): void {
  const successor = findBestTransferTarget(state, lead);
  if (successor !== undefined)
    state.out.send(successor.id, { kind: "timeout-now", term: state.term, sent: state.time });
}
