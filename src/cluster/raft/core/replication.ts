import { asLogIndex, type LogIndex } from "../../../lib/util/ids.ts";
import type { LeaderState } from "./leadership.ts";
import { ENTRY_OVERHEAD_BYTES, MAX_APPEND_BYTES, MAX_APPEND_ENTRIES } from "./limits.ts";
import { getEntrySizeBytes } from "./log.ts";
import type {
  AppendEntriesAck,
  AppendEntriesRejection,
  AppendEntriesRequest,
  HeartbeatResponse,
} from "./messages.ts";
import type { Progress } from "./progress.ts";
import { retryStalledSnapshot, startSnapshotTransfer } from "./snapshot-sender.ts";
import type { RaftCoreState } from "./state.ts";
import type { RaftLogEntry } from "./types.ts";

/**
 * Sends a peer its missing entries, subject to flow control (Raft paper §5.3; pipelining, thesis
 * §10.2.1).
 */
export function replicate(state: RaftCoreState, lead: LeaderState, peer: Progress): void {
  while (peer.ready && peer.next <= state.log.lastIndex) {
    const message = buildAppend(state, lead, peer.next);
    if (message === undefined) {
      startSnapshotTransfer(state, peer);
      return;
    }
    const last = asLogIndex(message.prevIndex + message.entries.length);
    peer.sentUpTo(last, getAppendBytes(message.entries), state.time);
    peer.sentCommit = Math.max(peer.sentCommit, Math.min(message.commit, last));
    state.out.send(peer.id, message);
  }
}

/**
 * Builds an append starting at `next`, reusing the cached message if it matches. Returns
 * `undefined` if those entries are compacted.
 */
function buildAppend(
  state: RaftCoreState,
  lead: LeaderState,
  next: LogIndex,
): AppendEntriesRequest | undefined {
  const { log } = state;
  const { shared } = lead;
  if (
    shared !== undefined &&
    shared.prevIndex === next - 1 &&
    lead.sharedEnd === log.lastIndex &&
    shared.commit === state.commit
  )
    return shared;
  const prevTerm = log.termAt(next - 1);
  if (prevTerm === undefined) return undefined;
  const entries = log.slice(next, MAX_APPEND_ENTRIES, MAX_APPEND_BYTES);
  const message: AppendEntriesRequest = {
    kind: "append",
    term: state.term,
    prevIndex: asLogIndex(next - 1),
    prevTerm,
    commit: state.commit,
    entries,
  };
  lead.shared = message;
  lead.sharedEnd = log.lastIndex;
  return message;
}

/**
 * Caches one append message for a new batch, so that all up-to-date peers share it without copying
 * the entries.
 */
export function cacheAppendMessage(
  state: RaftCoreState,
  lead: LeaderState,
  entries: readonly RaftLogEntry[],
): void {
  const first = entries[0];
  if (first === undefined || lead.list.length === 0) return;
  if (
    entries.length > MAX_APPEND_ENTRIES ||
    (entries.length > 1 && getAppendBytes(entries) > MAX_APPEND_BYTES)
  )
    return;
  const prevTerm = state.log.termAt(first.index - 1);
  if (prevTerm === undefined) return;
  lead.shared = {
    kind: "append",
    term: state.term,
    prevIndex: asLogIndex(first.index - 1),
    prevTerm,
    commit: state.commit,
    entries,
  };
  lead.sharedEnd = state.log.lastIndex;
}

function getAppendBytes(entries: readonly RaftLogEntry[]): number {
  let bytes = ENTRY_OVERHEAD_BYTES;
  for (let at = 0; at < entries.length; at++)
    bytes += getEntrySizeBytes(entries[at] as RaftLogEntry);
  return bytes;
}

/**
 * Sends an append without entries. The response shows whether the peer received the earlier
 * appends.
 */
function sendEmpty(state: RaftCoreState, peer: Progress): void {
  const prevIndex = asLogIndex(peer.next - 1);
  const prevTerm = state.log.termAt(prevIndex);
  if (prevTerm === undefined) return startSnapshotTransfer(state, peer);
  if (peer.state === "probe") peer.pausedAt = state.time;
  state.out.send(peer.id, {
    kind: "append",
    term: state.term,
    prevIndex,
    prevTerm,
    commit: state.commit,
    entries: [],
  });
}

export function broadcastHeartbeat(state: RaftCoreState, lead: LeaderState): void {
  lead.heartbeatElapsed = 0;
  const read = lead.reads.newest;
  for (const peer of lead.list) {
    const commit = asLogIndex(Math.min(peer.match, state.commit));
    peer.sentCommit = Math.max(peer.sentCommit, commit);
    state.out.send(peer.id, {
      kind: "heartbeat",
      term: state.term,
      commit,
      sent: state.time,
      read,
      silentMs: (state.ticks - peer.contactTick) * state.timing.tickMs,
    });
  }
}

export function handleAppendAck(
  state: RaftCoreState,
  lead: LeaderState,
  peer: Progress,
  message: AppendEntriesAck,
): void {
  const { match } = message;
  // Ignore a match index beyond the end of the leader's log. Such a response cannot belong to this
  // term.
  if (match > state.log.lastIndex) return;
  const { sending } = peer;
  if (sending !== undefined && match < sending.meta.index) return;
  peer.acked(match);
  if (peer.state !== "replicate" && match >= peer.match) peer.toReplicate();
  replicate(state, lead, peer);
}

/** Sends the commit index to a caught-up peer when no in-flight append will carry it. */
export function sendCommitIndex(state: RaftCoreState, peer: Progress): void {
  const known = asLogIndex(Math.min(peer.match, state.commit));
  if (peer.state !== "replicate" || known <= peer.sentCommit || peer.inflight > 0) return;
  peer.sentCommit = known;
  state.out.send(peer.id, { kind: "commit", term: state.term, commit: known });
}

/**
 * Handles a rejected append by backing up a term at a time until the logs match (Raft paper §5.3).
 */
export function handleAppendReject(
  state: RaftCoreState,
  lead: LeaderState,
  peer: Progress,
  message: AppendEntriesRejection,
): void {
  if (peer.state === "snapshot") return;
  // Stale response to an earlier append.
  if (peer.state === "probe" && message.prevIndex !== peer.next - 1) return;
  if (
    message.prevIndex === peer.match &&
    peer.state === "probe" &&
    message.conflictIndex <= peer.match
  ) {
    // The peer has lost entries that it previously acknowledged. Lower its match index so that the
    // leader resends those entries.
    peer.match = asLogIndex(Math.max(0, message.conflictIndex - 1));
  } else if (message.prevIndex <= peer.match) return;
  peer.toProbe(asLogIndex(Math.max(nextAfterConflict(state, message), peer.match + 1)));
  replicate(state, lead, peer);
}

function nextAfterConflict(
  state: RaftCoreState,
  { prevIndex, conflictIndex, conflictTerm }: AppendEntriesRejection,
): number {
  const latest = Math.min(conflictIndex, prevIndex);
  if (conflictTerm === 0) return Math.max(1, latest);
  const agreed = state.log.lastWithTermAtMost(conflictTerm, prevIndex - 1);
  return Math.max(1, state.log.termAt(agreed) === conflictTerm ? agreed + 1 : latest);
}

export function handleHeartbeatResponse(
  state: RaftCoreState,
  lead: LeaderState,
  peer: Progress,
  message: HeartbeatResponse,
): void {
  peer.roundTripTicks = state.time - message.sent;
  peer.ackedSent = Math.max(peer.ackedSent, message.sent);
  const { leaseTicks, tickMs } = state.timing;
  const grantedTicks = Math.floor(message.leaseMs / tickMs);
  peer.leaseUntil = Math.max(peer.leaseUntil, message.sent + Math.min(leaseTicks, grantedTicks));
  peer.readAck = Math.max(peer.readAck, message.read);
  if (peer.state === "snapshot") {
    retryStalledSnapshot(state, peer);
    return;
  }
  // The peer acknowledged a heartbeat that was sent after the probe, but did not acknowledge the
  // probe. The probe was lost or is still being written to the peer's disk, so allow a new probe.
  if (peer.pausedAt !== undefined && message.sent > peer.pausedAt) peer.pausedAt = undefined;
  if (peer.match < state.log.lastIndex) {
    const stuck = peer.matchAtHeartbeat === peer.match && peer.next > peer.match + 1;
    replicate(state, lead, peer);
    const idle =
      peer.state === "probe"
        ? peer.pausedAt === undefined && peer.next > state.log.lastIndex
        : stuck;
    if (idle && peer.sending === undefined) sendEmpty(state, peer);
  }
  peer.matchAtHeartbeat = peer.match;
}

/** Rewinds replication to an unreachable peer because in-flight messages may be lost. */
export function handlePeerUnreachable(state: RaftCoreState, peer: Progress): void {
  switch (peer.state) {
    case "probe":
      return;
    case "replicate":
      peer.toProbe(asLogIndex(peer.match + 1));
      peer.pausedAt = state.time; // Pause probing until the peer acknowledges a heartbeat.
      return;
    case "snapshot":
      if (peer.sending !== undefined) peer.sending.sent = peer.sending.acked;
      return;
  }
}
