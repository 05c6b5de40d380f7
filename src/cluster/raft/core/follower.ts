import { assert } from "../../../lib/util/assert.ts";
import { BufferArena } from "../../../lib/util/buffer-arena.ts";
import { asLogIndex, asTerm, type LogIndex, type NodeId } from "../../../lib/util/ids.ts";
import type {
  AppendEntriesRequest,
  CommitIndexMessage,
  Heartbeat,
  SnapshotChunk,
} from "./messages.ts";
import { acceptLeader } from "./roles.ts";
import { handleSnapshotChunk } from "./snapshot-receiver.ts";
import type { RaftCoreState } from "./state.ts";
import type { RaftLogEntry } from "./types.ts";

const ENTRY_ARENA = new BufferArena();

/**
 * Handles AppendEntries (Raft paper, figure 2). The response is sent after the entries are
 * persisted.
 */
export function handleAppend(
  state: RaftCoreState,
  from: NodeId,
  message: AppendEntriesRequest,
): void {
  if (!acceptLeader(state, from, message.term)) return;
  state.catchUpIndex ||= message.commit;
  const { log } = state;
  const last = asLogIndex(message.prevIndex + message.entries.length);
  if (message.prevIndex < state.commit && log.termAt(message.prevIndex) === undefined) {
    // The entry at `prevIndex` has been compacted, so it is committed and must match the leader's.
    // Tell the leader to resume from this server's commit index.
    state.out.sendPersisted(from, { kind: "append-ok", term: state.term, match: state.commit });
    return;
  }
  if (log.termAt(message.prevIndex) !== message.prevTerm) {
    reject(state, from, message.prevIndex);
    return;
  }
  store(state, message.entries);
  commitUpTo(state, Math.min(message.commit, last));
  state.out.sendPersisted(from, { kind: "append-ok", term: state.term, match: last });
}

/**
 * Appends the entries, skipping those already present and truncating the log at the first conflict.
 */
function store(state: RaftCoreState, entries: readonly RaftLogEntry[]): void {
  const { log } = state;
  let fresh = 0;
  while (
    fresh < entries.length &&
    log.termAt((entries[fresh] as RaftLogEntry).index) === entries[fresh]?.term
  )
    fresh++;
  const first = entries[fresh];
  if (first === undefined) return;
  if (first.index <= log.lastIndex) {
    assert(first.index > state.commit, "a committed entry is never replaced");
    log.truncateFrom(first.index);
    state.configs.truncateFrom(first.index);
    state.out.truncateFrom(first.index);
  }
  const added = entries.slice(fresh).map(detachFromMessage);
  log.append(added);
  state.configs.append(added);
  state.out.writeEntries(added);
}

/** Copies a command out of the received chunk, which the log would otherwise keep in memory. */
function detachFromMessage(entry: RaftLogEntry): RaftLogEntry {
  if (entry.kind !== "command") return entry;
  const { term, index, data } = entry;
  return { kind: "command", term, index, data: ENTRY_ARENA.retain(data) };
}

/**
 * Rejects an append with a conflict hint so that the leader can skip back a whole term (Raft paper
 * §5.3).
 */
function reject(state: RaftCoreState, from: NodeId, prevIndex: LogIndex): void {
  const { log } = state;
  const conflictTerm = log.termAt(prevIndex);
  state.out.sendPersisted(from, {
    kind: "append-reject",
    term: state.term,
    prevIndex,
    conflictIndex:
      conflictTerm === undefined ? asLogIndex(log.lastIndex + 1) : log.firstOfTermAt(prevIndex),
    conflictTerm: conflictTerm ?? asTerm(0),
  });
}

function commitUpTo(state: RaftCoreState, index: number): void {
  const known = Math.min(index, state.log.lastIndex);
  if (known > state.commit) state.commit = asLogIndex(known);
}

/** Commits up to an index that the leader has limited by its record of this server's log. */
function commitMatched(state: RaftCoreState, index: number): void {
  // That record may date from before this server lost entries.
  if (!state.isRecovering) commitUpTo(state, index);
}

export function handleHeartbeat(state: RaftCoreState, from: NodeId, message: Heartbeat): void {
  if (!acceptLeader(state, from, message.term)) return;
  if (message.sent > state.lastHeartbeatSent) state.lastHeartbeatSent = message.sent;
  commitMatched(state, message.commit);
  state.out.send(from, {
    kind: "heartbeat-ok",
    term: state.term,
    sent: message.sent,
    read: message.read,
    leaseMs: state.timing.leaseTicks * state.timing.tickMs,
  });
}

export function handleCommit(
  state: RaftCoreState,
  from: NodeId,
  message: CommitIndexMessage,
): void {
  if (acceptLeader(state, from, message.term)) commitMatched(state, message.commit);
}

export function handleSnapshot(state: RaftCoreState, from: NodeId, message: SnapshotChunk): void {
  if (acceptLeader(state, from, message.term)) handleSnapshotChunk(state, from, message);
}
