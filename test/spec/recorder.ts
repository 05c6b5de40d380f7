// Translates what servers do into the steps of spec/raft.qnt and spec/traces.qnt. It judges
// nothing: it names the action that a server appears to have taken, and then states the result.
import {
  dropEntriesIfSnapshotConflicts,
  type HardState,
  type LogPosition,
  type RaftCore,
  type RaftEffect,
  type RaftEvent,
  type RaftLogEntry,
  type RaftMessage,
  type RaftRole,
  type SnapshotMeta,
  type WireMessage,
} from "../../src/cluster/raft/core/index.ts";
import { comparePositions, LOG_START } from "../../src/cluster/raft/core/lineage.ts";
import type { Disk } from "../unit/cluster/raft/core/server.ts";
import {
  type Step,
  toCommand,
  toConfig,
  toEntry,
  toPosition,
  toRole,
  type Value,
} from "./values.ts";

export interface Envelope {
  readonly from: string;
  readonly to: string;
  readonly message: WireMessage;
}

/** The part of a core's state that the specification describes. */
export interface CoreView {
  readonly hardState: HardState;
  readonly role: RaftRole;
  readonly last: LogPosition;
  readonly commit: number;
}

export function viewCore(core: RaftCore): CoreView {
  const last = { term: core.lastTerm, index: core.lastIndex };
  return { hardState: core.hardState, role: core.role, last, commit: core.commitIndex };
}

/** One call of `RaftCore.step`. */
export interface CoreStep {
  readonly id: string;
  readonly core: RaftCore;
  readonly before: CoreView;
  readonly event: RaftEvent;
  readonly effects: readonly RaftEffect[];
  /** The message that the server is handling, which may be one of the gate. */
  readonly cause: Envelope | undefined;
}

export class Recorder {
  readonly steps: Step[] = [];
  /** The log that ends at each position. The specification's snapshots consist of entries. */
  readonly #logs = new Map<string, Value[]>();
  /** The end of the candidate's log for each granted vote, which the real message omits. */
  readonly #grants = new WeakMap<RaftMessage, Value>();
  readonly #sentVotes = new Map<string, Value>();
  /** The last heartbeat on each link. An identical one would add nothing to the trace. */
  readonly #heartbeats = new Map<string, string>();

  add(...step: Step): void {
    this.steps.push(step);
  }

  /** Remembers the log that ends with `entry`, which follows the entry of `previousTerm`. */
  rememberEntry(entry: RaftLogEntry, previousTerm: number | undefined): void {
    const earlier = this.#logs.get(`${previousTerm}/${entry.index - 1}`) ?? [];
    this.#logs.set(`${entry.term}/${entry.index}`, [...earlier, toEntry(entry)]);
  }

  recordStep(step: CoreStep): void {
    const { id, core, before, event, effects } = step;
    const count = this.steps.length;
    const isSameTerm = core.term === before.hardState.term;
    const stepsDown = isSameTerm && toRole(core.role).variant === "Follower";
    this.#recordTerm(step);
    if (stepsDown && before.role === "candidate") this.add("stepDown", id);
    if (event.kind === "receive") this.#recordMessage(step, event.from, event.message);
    if (event.kind === "installed") {
      this.add("installSnapshot", id);
      this.#recordCommittedAck(step);
    }
    if (core.role === "leader" || (before.role === "leader" && isSameTerm)) this.#recordLead(step);
    if (event.kind === "read" && core.role === "leader") this.add("requestRead", id, event.batch);
    for (const effect of effects) this.recordEffect(id, effect);
    if (stepsDown && before.role === "leader") this.add("stepDown", id);

    const isChanged = JSON.stringify(viewCore(core)) !== JSON.stringify(before);
    if (isChanged || this.steps.length > count) this.compareMemory(id, core);
    const written = effects.flatMap((effect) => (effect.kind === "persist" ? effect.entries : []));
    if (written.length > 0 || event.kind === "installed" || event.kind === "start")
      this.add("hasLog", id, written.map(toEntry), toConfig(core.configuration));
  }

  /** Records a message that may have waited for the disk, as it leaves the server. */
  recordResponse(from: string, to: string, message: RaftMessage): void {
    const header = toHeader({ from, to, message });
    if (message.kind === "append-ok")
      this.add("respond", header, { variant: "Ack", value: message.match });
    if (message.kind === "vote-request" && !message.pre)
      this.add("respond", header, { variant: "RequestVote", value: toLast(message) });
    if (!isVote(message)) return;
    const last = this.#grants.get(message) ?? toPosition();
    this.#sentVotes.set(JSON.stringify(header), last);
    this.add("respond", header, { variant: "Vote", value: last });
  }

  /** Records a message that the gate itself sends. */
  recordGateMessage(envelope: Envelope): void {
    const { from, to, message } = envelope;
    if (message.kind === "admission-request")
      this.add("requestAdmission", from, to, toNonce(message.nonce));
    if (message.kind === "admission")
      this.add("grantAdmission", toHeader(envelope), toFloor(message));
  }

  compareMemory(id: string, core: RaftCore): void {
    const { hardState, last, role, commit } = viewCore(core);
    this.add("hasMemory", id, toObserved(hardState, last), toRole(role), commit);
  }

  compareDisk(id: string, { hardState, entries, snapshot }: Disk): void {
    const last = dropEntriesIfSnapshotConflicts(entries, snapshot?.meta).at(-1) ?? snapshot?.meta;
    this.add("hasDisk", id, toObserved(hardState, last ?? LOG_START));
  }

  #recordTerm({ id, core, before, event, cause }: CoreStep): void {
    if (event.kind === "forgot") this.add("awaitAdmission", id);
    else if (event.kind === "admitted" && cause?.message.kind === "admission")
      this.add("acceptAdmission", toHeader(cause), toFloor(cause.message));
    else if (core.term === before.hardState.term) return;
    else if (core.role === "candidate") this.add("campaign", id);
    else if (before.hardState.term === 0 && cause?.message.kind === "vote-request")
      this.add("joinFirstElection", toHeader(cause), toLast(cause.message));
    else this.add("adoptTerm", id, core.term);
  }

  #recordMessage(step: CoreStep, from: string, message: RaftMessage): void {
    const { id, core, before, effects } = step;
    const header = toHeader({ from, to: id, message });
    const responses = listSent(effects);
    const isAcknowledged = responses.some(({ kind }) => kind === "append-ok");
    switch (message.kind) {
      case "vote-request":
        for (const vote of responses.filter(isVote)) {
          this.#grants.set(vote, toLast(message));
          this.add("grantVote", header, toLast(message));
        }
        return;
      case "vote-response":
        if (isVote(message))
          this.add(
            "receiveVote",
            header,
            this.#sentVotes.get(JSON.stringify(header)) ?? toPosition(),
          );
        return;
      case "append": {
        const isCompacted =
          message.prevIndex < core.firstIndex && core.termAt(message.prevIndex) === undefined;
        if (isCompacted) this.#recordCommittedAck(step);
        else if (isAcknowledged) this.add("acceptEntries", header, toAppend(message));
        return;
      }
      case "append-ok":
        return this.add("receiveAck", header, message.match);
      case "heartbeat":
      case "commit":
        if (core.commitIndex !== before.commit) this.add("acceptHeartbeat", header, message.commit);
        for (const response of responses)
          if (response.kind === "heartbeat-ok" && response.read > 0)
            this.add("answerReadProbe", header, response.read);
        return;
      case "heartbeat-ok":
        if (message.read > 0) this.add("receiveReadAck", header, message.read);
        return;
      case "snapshot":
        if (effects.some((effect) => effect.kind === "receive-chunk" && effect.last))
          this.add("storeSnapshot", header, this.#getLog(message.meta));
        if (isAcknowledged) this.add("skipSnapshot", header, this.#getLog(message.meta));
        return this.#recordCommittedAck(step);
      case "append-reject":
      case "snapshot-ack":
      case "timeout-now":
        return;
    }
  }

  #recordCommittedAck({ id, effects }: CoreStep): void {
    for (const effect of effects)
      if (effect.kind === "send" && effect.message.kind === "append-ok")
        this.add("acknowledgeCommitted", id, effect.to, effect.message.match);
  }

  /** Records what a leader has appended and committed. */
  #recordLead({ id, core, before, event, cause }: CoreStep): void {
    if (before.role !== "leader") this.add("becomeLeader", id);
    for (const entry of core.listEntries(before.last.index + 1, core.lastIndex)) {
      this.rememberEntry(entry, core.termAt(entry.index - 1));
      if (entry.kind === "command") this.add("propose", id, toCommand(entry.data));
      if (entry.kind === "config") this.add("changeMembers", id, toConfig(entry.configuration));
    }
    const isAdmitting = event.kind === "admit" && core.lastIndex > before.last.index;
    if (isAdmitting && cause?.message.kind === "admission-request") {
      this.add("appendFloor", { ...toHeader(cause), term: 0 }, toNonce(cause.message.nonce));
      this.#heartbeats.delete(`${id}>${cause.from}`);
    }
    if (core.commitIndex !== before.commit && event.kind !== "installed")
      this.add("advanceCommit", id, core.commitIndex);
  }

  recordEffect(id: string, effect: RaftEffect): void {
    if (effect.kind === "persist") this.add("write", id);
    if (effect.kind === "apply") this.add("apply", id, effect.upTo);
    if (effect.kind === "read-ready") this.add("confirmRead", id, effect.batch, effect.index);
    if (effect.kind === "compact") this.add("compact", id, effect.upTo);
    if (effect.kind === "send-chunk") {
      const header = { sender: id, receiver: effect.to, term: effect.term };
      this.add("sendSnapshot", header, this.#getLog(effect.meta));
    }
    if (effect.kind !== "send") return;
    const { to, message } = effect;
    const header = toHeader({ from: id, to, message });
    if (message.kind === "append") this.add("sendEntries", header, toAppend(message));
    if (message.kind === "heartbeat" && message.read > 0)
      this.add("sendReadProbe", header, message.read);
    if (message.kind !== "heartbeat" && message.kind !== "commit") return;
    const heartbeat = `${message.term}/${message.commit}`;
    if (this.#heartbeats.get(`${id}>${to}`) !== heartbeat)
      this.add("sendHeartbeat", header, message.commit);
    this.#heartbeats.set(`${id}>${to}`, heartbeat);
  }

  #getLog({ term, index }: SnapshotMeta): Value {
    return this.#logs.get(`${term}/${index}`) ?? [];
  }
}

function listSent(effects: readonly RaftEffect[]): RaftMessage[] {
  return effects.flatMap((effect) => (effect.kind === "send" ? [effect.message] : []));
}

function isVote(message: RaftMessage): boolean {
  return message.kind === "vote-response" && message.granted && !message.pre;
}

function toHeader({ from, to, message }: Envelope): Record<string, Value> {
  return { sender: from, receiver: to, term: message.term };
}

function toLast({ lastTerm, lastIndex }: RaftMessage & { kind: "vote-request" }): Value {
  return { term: lastTerm, index: lastIndex };
}

function toAppend(message: RaftMessage & { kind: "append" }): Value {
  const { prevTerm, prevIndex, entries, commit } = message;
  return { previous: { term: prevTerm, index: prevIndex }, entries: entries.map(toEntry), commit };
}

function toNonce(hex: string): number {
  return Number.parseInt(hex.slice(0, 12), 16);
}

function toFloor({ nonce, index }: WireMessage & { kind: "admission" }): Value {
  return { nonce: toNonce(nonce), index };
}

function toObserved({ term, votedFor, floor }: HardState, last: LogPosition): Value {
  const isPending = floor !== undefined && comparePositions(last, floor) < 0;
  return {
    term,
    vote: votedFor ?? "",
    floor: toPosition(isPending ? floor : undefined),
    last: toPosition(last),
  };
}
