import {
  DEFAULT_TIMING,
  decodeRaftMessage,
  RaftCore,
  type RaftEffect,
  type RaftEvent,
  type RaftMessage,
} from "../../../../../src/cluster/raft/core/index.ts";
import type { RaftCoreOptions } from "../../../../../src/cluster/raft/core/options.ts";
import { buildDisk } from "./messages.ts";
import { id, server } from "./server.ts";

export interface ScriptOptions extends Partial<RaftCoreOptions> {
  /** One letter per voter. */
  readonly voters?: string;
  /** The terms of the stored entries. */
  readonly log?: readonly number[];
}

const DEFAULT_FIELDS: Partial<Record<RaftMessage["kind"], object>> = {
  heartbeat: { silentMs: 0 },
  "heartbeat-ok": { leaseMs: 200 },
};

/**
 * The core of server `a`, whose peers the test plays. Steps return their effects as text. Timers
 * have no jitter: a heartbeat takes 5 ticks, the lease 20, vote withholding 25, an election 50.
 */
export class ScriptedCore {
  readonly core: RaftCore;
  /** Elapsed ticks. */
  time = 0;
  /** While this is false, writes complete within their step. */
  isDiskStalled = false;
  /** The effects of the last step. */
  effects: RaftEffect[] = [];

  constructor({ voters = "abc", log = [1], ...options }: ScriptOptions = {}) {
    const stored = buildDisk(log, [...voters]);
    const tail = { entries: 0, bytes: 0 };
    this.core = new RaftCore({
      id: id("a"),
      timing: DEFAULT_TIMING,
      random: () => 0,
      tail,
      stored,
      ...options,
    });
    this.step({ kind: "start" });
  }

  /** Wins an election at tick 50. The peers in `followers` then acknowledge the new term's entry. */
  static leader(followers = "bc", options: ScriptOptions = {}): ScriptedCore {
    const leader = new ScriptedCore(options);
    leader.tick(50);
    const term = leader.core.term + 1;
    for (const pre of [true, false])
      for (const from of "bc") leader.receive(from, "vote-response", { term, pre, granted: true });
    for (const from of followers) leader.ack(from);
    return leader;
  }

  /** Returns a follower that has just heard from the leader `b`. */
  static follower(options: ScriptOptions = {}): ScriptedCore {
    const follower = new ScriptedCore(options);
    follower.receive("b", "commit", { commit: 0 });
    return follower;
  }

  step(event: RaftEvent): string {
    this.effects = [...this.core.step(event)];
    for (const effect of this.effects)
      if (effect.kind === "persist" && !this.isDiskStalled)
        this.effects.push(...this.core.step({ kind: "persisted", sequence: effect.sequence }));
    return this.effects
      .filter(({ kind }) => kind !== "persist")
      .map(formatEffect)
      .join(", ");
  }

  tick(ticks: number): string {
    this.time += ticks;
    return this.step({ kind: "tick", elapsed: ticks, counted: ticks });
  }

  /** Lets time pass on a leader, during which only the peers in `responsive` answer heartbeats. */
  wait(ticks: number, responsive: string): void {
    for (let tick = 0; tick < ticks; tick++) {
      this.tick(1);
      for (const from of responsive) this.ackHeartbeat(from);
    }
  }

  /** Delivers a message, by default of the current term. */
  receive(from: string, kind: RaftMessage["kind"], fields: object): string {
    const defaults = { term: this.core.term, ...DEFAULT_FIELDS[kind] };
    const message = decodeRaftMessage({ kind, ...defaults, ...fields }) as RaftMessage;
    return this.step({ kind: "receive", from: id(from), message });
  }

  ack(from: string, match: number = this.core.lastIndex): string {
    return this.receive(from, "append-ok", { match });
  }

  reject(from: string, prevIndex: number, conflictIndex: number, conflictTerm = 0): string {
    return this.receive(from, "append-reject", { prevIndex, conflictIndex, conflictTerm });
  }

  ackHeartbeat(from: string, sent = this.time, read = 0): string {
    return this.receive(from, "heartbeat-ok", { sent, read });
  }

  propose(count = 1, sizeBytes = 2): string {
    return this.step({ kind: "propose", commands: Array(count).fill(new Uint8Array(sizeBytes)) });
  }

  change(kind: "add-learner" | "promote" | "demote" | "remove", name: string): string {
    return this.step({ kind: "change", change: { kind, ...server(name) } });
  }

  transfer(to?: string): string {
    return this.step({ kind: "transfer", to: to === undefined ? undefined : id(to) });
  }

  disconnect(name: string): string {
    return this.step({ kind: "unreachable", id: id(name) });
  }
}

function formatEffect(effect: RaftEffect): string {
  if (effect.kind === "send") return `${formatMessage(effect.message)} to ${effect.to}`;
  if (effect.kind === "role") return effect.role;
  if (effect.kind === "read-ready") return `read ${effect.batch} at ${effect.index}`;
  if (effect.kind === "send-chunk")
    return `chunk ${effect.meta.index}:${effect.offset}+${effect.length}`;
  if (effect.kind === "receive-chunk") return `write ${effect.offset}${effect.last ? " last" : ""}`;
  if ("reason" in effect) return `${effect.kind}: ${effect.reason}`;
  return "upTo" in effect ? `${effect.kind} ${effect.upTo}` : effect.kind;
}

/** An append appears as its previous index plus the number of its entries. */
function formatMessage(message: RaftMessage): string {
  if (message.kind === "append") return `append ${message.prevIndex}+${message.entries.length}`;
  if (message.kind === "append-ok") return `ack ${message.match}`;
  if (message.kind === "append-reject") return `reject ${message.conflictIndex}`;
  if (message.kind === "commit") return `commit ${message.commit}`;
  if (message.kind === "snapshot-ack")
    return message.failed ? "failure" : `offset ${message.offset}`;
  if (message.kind === "vote-response")
    return `${message.pre ? "pre-" : ""}${message.granted ? "grant" : "denial"} ${message.term}`;
  if (message.kind === "vote-request")
    return `${message.force ? "forced " : ""}${message.pre ? "pre-" : ""}vote`;
  return message.kind;
}
