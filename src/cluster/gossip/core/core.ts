import { unreachable } from "../../../lib/util/assert.ts";
import { Awareness } from "./awareness.ts";
import { BroadcastQueue } from "./broadcasts.ts";
import { Dissemination } from "./dissemination.ts";
import { type MemberRow, MemberTable, memberOf } from "./members.ts";
import type { DatagramMessage, PushPullNode, User } from "./messages.ts";
import { Prober } from "./probe.ts";
import { Rules } from "./rules.ts";
import type { Shared } from "./shared.ts";
import { pushPullScaledMs } from "./timing.ts";
import type { Address, GossipEffect, GossipEvent, GossipOptions, Member } from "./types.ts";

/**
 * SWIM with Lifeguard's additions as memberlist 0.2.2 speaks it: one pool as one member sees it.
 * `step` takes an event to its end and gives what the outside is to do. SWIM (DSN 2002), Lifeguard (arXiv 1707.00788).
 */
export class GossipCore {
  readonly #shared: Shared;
  /** Members as they were last told in a push/pull. The same object says that nothing has changed, so that it need not be encoded again. */
  readonly #told = new WeakMap<MemberRow, PushPullNode>();
  readonly #rules: Rules;
  readonly #prober: Prober;
  readonly #dissemination: Dissemination;
  #pushPullAtMs: number;
  #stallCountedMs = Number.NEGATIVE_INFINITY;

  constructor(options: GossipOptions, nowMs: number) {
    const members = new MemberTable(options.random);
    const self: MemberRow = {
      name: options.name,
      ip: options.address.ip,
      port: options.address.port,
      meta: options.meta,
      versions: options.versions,
      incarnation: 1,
      state: "alive",
      sinceMs: nowMs,
      suspicion: undefined,
    };
    members.add(self);
    for (const node of options.known ?? []) if (node.name !== options.name) members.add(rowOf(node, nowMs));
    const queue = new BroadcastQueue(options.timing.retransmitMult, () => members.size);
    this.#shared = {
      options,
      members,
      self,
      queue,
      awareness: new Awareness(options.timing.plainSwim === true ? 1 : options.timing.awarenessMax),
      nowMs,
      leaving: false,
      old: 0,
      effects: [],
    };
    this.#rules = new Rules(this.#shared);
    this.#dissemination = new Dissemination(this.#shared);
    this.#prober = new Prober(this.#shared, this.#rules, this.#dissemination);
    // The first one comes a random part of an interval late and one interval more, so that agents started together do not stay together.
    this.#pushPullAtMs = nowMs + options.timing.pushPullIntervalMs + options.random(options.timing.pushPullIntervalMs);
    this.#rules.announce();
  }

  /** This node's health: 0 is well. Lifeguard §III. */
  get healthScore(): number {
    return this.#shared.awareness.score;
  }

  /** Broadcasts of membership that wait to be told. */
  get queued(): number {
    return this.#shared.queue.size;
  }

  /** Messages about members, since the start, that were no news. */
  get oldMessages(): number {
    return this.#shared.old;
  }

  get incarnation(): number {
    return this.#shared.self.incarnation;
  }

  /** Known members, dead and left ones included. */
  get size(): number {
    return this.#shared.members.size;
  }

  get aliveCount(): number {
    return this.#shared.members.aliveCount;
  }

  member(name: string): Member | undefined {
    const row = this.#shared.members.get(name);
    return row === undefined ? undefined : memberOf(row);
  }

  members(): readonly Member[] {
    return this.#shared.members.rows().map(memberOf);
  }

  /** Those that others or this node could not reach, and that are not declared dead yet. */
  suspects(): readonly Member[] {
    return [...this.#shared.members.suspects].map(memberOf);
  }

  /** When `tick` is next worth calling. */
  get dueMs(): number {
    let due = Math.min(this.#prober.dueMs, this.#dissemination.dueMs, this.#pushPullAtMs);
    for (const { suspicion } of this.#shared.members.suspects) due = Math.min(due, suspicion?.deadlineMs ?? due);
    return due;
  }

  /**
   * The same for a driver that has no broadcasts of its own: without rounds of gossip that would send nothing. They go on while somebody is probed or suspected,
   * since a round that comes late is how a stall is noticed.
   */
  get quietDueMs(): number {
    const { queue, members } = this.#shared;
    return queue.size > 0 || members.suspects.size > 0 || this.#prober.isProbing ? this.dueMs : Math.min(this.#prober.dueMs, this.#pushPullAtMs);
  }

  step(event: GossipEvent, nowMs: number): readonly GossipEffect[] {
    this.#shared.nowMs = nowMs;
    this.#shared.effects = [];
    this.#take(event);
    return this.#shared.effects;
  }

  /** This side's list for a push/pull: everybody, dead and left ones too. */
  localState(): readonly PushPullNode[] {
    return this.#shared.members.rows().map((row) => {
      const { name, ip: addr, port, meta, incarnation, state, versions } = row;
      const told = this.#told.get(row);
      if (told !== undefined && told.incarnation === incarnation && told.state === state && told.addr === addr && told.port === port) {
        if (told.meta === meta && told.versions === versions) return told;
      }
      const node = { name, addr, port, meta, incarnation, state, versions };
      this.#told.set(row, node);
      return node;
    });
  }

  /** Up to `count` members alive at random, other than this one. */
  randomAlive(count: number, fits: (member: Member) => boolean = () => true): readonly Member[] {
    const { members, self } = this.#shared;
    return members.sample(count, (row) => row !== self && row.state === "alive" && fits(memberOf(row))).map(memberOf);
  }

  #take(event: GossipEvent): void {
    switch (event.kind) {
      case "tick":
        return this.#tick();
      case "datagram":
        return this.#datagram(event.from, event.messages);
      case "merge":
        return this.#rules.merge(event.nodes, event.join);
      case "stream-ack":
        return this.#prober.streamAck(event.seqNo);
      case "send-failed":
        return this.#prober.sendFailed(event.to);
      case "stalled":
        return this.#stalled(event.ms);
      case "update-meta":
        return this.#rules.updateMeta(event.meta);
      case "hurry":
        return this.#dissemination.hurry();
      case "leave":
        return this.#rules.leave();
      case "forget":
        return this.#forget(event.name);
      default:
        return unreachable(event);
    }
  }

  #tick(): void {
    this.#rules.expireSuspicions();
    this.#prober.tick();
    this.#dissemination.tick();
    const { nowMs, members, self, options } = this.#shared;
    if (nowMs < this.#pushPullAtMs) return;
    this.#pushPullAtMs = nowMs + pushPullScaledMs(options.timing.pushPullIntervalMs, members.size);
    const partner = members.sample(1, (row) => row !== self && row.state === "alive")[0];
    if (partner !== undefined) this.#shared.effects.push({ kind: "push-pull", to: { ip: partner.ip, port: partner.port }, name: partner.name });
  }

  #datagram(from: Address, messages: readonly DatagramMessage[]): void {
    for (const message of ordered(messages)) if (message.kind !== "user") this.#message(from, message);
    const payloads = messages.flatMap((message) => (message.kind === "user" ? [message.payload] : []));
    if (payloads.length > 0) this.#shared.effects.push({ kind: "user", payloads });
  }

  #message(from: Address, message: Exclude<DatagramMessage, User>): void {
    switch (message.kind) {
      case "ping":
        return this.#prober.ping(from, message);
      case "indirect-ping":
        return this.#prober.indirectPing(from, message);
      case "ack":
        return this.#prober.ack(message);
      case "nack":
        return this.#prober.nack(message);
      case "alive":
        return this.#rules.alive(message);
      case "suspect":
        return this.#rules.suspect(message);
      case "dead":
        return this.#rules.dead(message);
      default:
        return unreachable(message);
    }
  }

  /** Our own silence is no evidence against others: what was running gets the lost time back, and our health is worse, once a probe interval. */
  #stalled(ms: number): void {
    const { nowMs, options, awareness } = this.#shared;
    if (options.timing.plainSwim === true) return;
    if (nowMs - this.#stallCountedMs >= options.timing.probeIntervalMs) {
      this.#stallCountedMs = nowMs;
      awareness.change(1);
    }
    this.#prober.postpone(ms);
    for (const { suspicion } of this.#shared.members.suspects) suspicion?.postpone(ms);
    this.#shared.effects.push({ kind: "note", note: "degraded", name: this.#shared.self.name });
  }

  #forget(name: string): void {
    const row = this.#shared.members.get(name);
    if (row !== undefined && row !== this.#shared.self && (row.state === "dead" || row.state === "left")) this.#shared.members.remove(new Set([name]));
  }
}

function rowOf({ name, addr, port, meta, versions, incarnation }: PushPullNode, nowMs: number): MemberRow {
  return { name, ip: addr ?? new Uint8Array(), port, meta, versions, incarnation, state: "alive", sinceMs: nowMs, suspicion: undefined };
}

/** Probes and their answers first, then who is alive, then the rest: a refutation must not wait behind its accusation. */
const RANK: Readonly<Record<DatagramMessage["kind"], number>> = { ping: 0, "indirect-ping": 0, ack: 0, nack: 0, alive: 1, suspect: 2, dead: 2, user: 3 };

function ordered(messages: readonly DatagramMessage[]): readonly DatagramMessage[] {
  return messages.length < 2 ? messages : messages.toSorted((a, b) => RANK[a.kind] - RANK[b.kind]);
}
