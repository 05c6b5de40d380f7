import { assertNever } from "../../../lib/util/assert.ts";
import { LocalHealthAwareness } from "./awareness.ts";
import { BroadcastQueue } from "./broadcasts.ts";
import { BroadcastDisseminator } from "./dissemination.ts";
import { FinalProber } from "./final-probe.ts";
import { type MemberRow, MemberTable, toMember } from "./members.ts";
import { MembershipMessageHandler } from "./membership-handler.ts";
import type { DatagramMessage, PushPullNode, UserMessage } from "./messages.ts";
import { Prober } from "./probe.ts";
import type { GossipCoreState } from "./state.ts";
import { scalePushPullInterval } from "./timing.ts";
import type { GossipAddress, GossipEffect, GossipEvent, GossipOptions, Member } from "./types.ts";

/**
 * The membership state machine: SWIM (DSN 2002) with Lifeguard (arXiv 1707.00788), compatible with
 * memberlist 0.2.2. `step` processes one event and returns the effects for the caller to perform.
 */
export class GossipCore {
  readonly #shared: GossipCoreState;
  /**
   * Cached push/pull entries. An unchanged member reuses its object so that it need not be
   * re-encoded.
   */
  readonly #pushPullCache = new WeakMap<MemberRow, PushPullNode>();
  readonly #rules: MembershipMessageHandler;
  readonly #prober: Prober;
  readonly #finalProber: FinalProber;
  readonly #dissemination: BroadcastDisseminator;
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
      incarnation: options.incarnation ?? 1,
      state: "alive",
      sinceMs: nowMs,
      suspicion: undefined,
      claim: undefined,
    };
    members.add(self);
    for (const node of options.known ?? [])
      if (node.name !== options.name) members.add(toMemberRow(node, nowMs));
    const queue = new BroadcastQueue(options.timing.retransmitMult, () => members.size);
    this.#shared = {
      options,
      members,
      self,
      queue,
      awareness: new LocalHealthAwareness(
        options.timing.plainSwim === true ? 1 : options.timing.awarenessMax,
      ),
      nowMs,
      leaving: false,
      staleMessages: 0,
      effects: [],
    };
    this.#rules = new MembershipMessageHandler(this.#shared);
    this.#dissemination = new BroadcastDisseminator(this.#shared);
    this.#prober = new Prober(this.#shared, this.#rules, this.#dissemination);
    this.#finalProber = new FinalProber(this.#shared, this.#rules, this.#prober);
    // Delay the first push/pull by one interval plus jitter to desynchronize agents that start
    // together.
    this.#pushPullAtMs =
      nowMs + options.timing.pushPullIntervalMs + options.random(options.timing.pushPullIntervalMs);
    this.#rules.announce();
  }

  /** The local health score, where 0 is healthy (Lifeguard §III). */
  get healthScore(): number {
    return this.#shared.awareness.score;
  }

  /** Number of queued membership broadcasts. */
  get queued(): number {
    return this.#shared.queue.size;
  }

  /** Total number of stale or duplicate membership messages received. */
  get oldMessages(): number {
    return this.#shared.staleMessages;
  }

  get incarnation(): number {
    return this.#shared.self.incarnation;
  }

  /** Number of known members, including dead and departed ones. */
  get size(): number {
    return this.#shared.members.size;
  }

  get aliveCount(): number {
    return this.#shared.members.aliveCount;
  }

  member(name: string): Member | undefined {
    const row = this.#shared.members.get(name);
    return row === undefined ? undefined : toMember(row);
  }

  members(): readonly Member[] {
    return this.#shared.members.rows().map(toMember);
  }

  /** Returns the members that are suspected but not yet declared dead. */
  suspects(): readonly Member[] {
    return [...this.#shared.members.suspects].map(toMember);
  }

  /** The time at which the next `tick` is due. */
  get dueMs(): number {
    return Math.min(
      this.#prober.dueMs,
      this.#finalProber.dueMs,
      this.#dissemination.dueMs,
      this.#pushPullAtMs,
    );
  }

  /**
   * Returns the time of the next tick, skipping gossip rounds that have nothing to send. Use this
   * in place of `dueMs` when the caller has no broadcasts queued.
   *
   * Rounds are not skipped during a probe or suspicion. An event-loop stall could then cause a
   * false failure, and stalls are detected by the gossip timer firing late.
   */
  get quietDueMs(): number {
    const { queue, members } = this.#shared;
    const isProbing = this.#prober.isProbing || this.#finalProber.isProbing;
    return queue.size > 0 || members.suspects.size > 0 || isProbing
      ? this.dueMs
      : Math.min(this.#prober.dueMs, this.#pushPullAtMs);
  }

  step(event: GossipEvent, nowMs: number): readonly GossipEffect[] {
    this.#shared.nowMs = nowMs;
    this.#shared.effects = [];
    this.#dispatch(event);
    return this.#shared.effects;
  }

  /** Returns the local member list for a push/pull, including dead and departed members. */
  localState(): readonly PushPullNode[] {
    return this.#shared.members.rows().map((row) => {
      const { name, ip: addr, port, meta, incarnation, state, versions } = row;
      const cached = this.#pushPullCache.get(row);
      if (
        cached !== undefined &&
        cached.incarnation === incarnation &&
        cached.state === state &&
        cached.addr === addr &&
        cached.port === port
      ) {
        if (cached.meta === meta && cached.versions === versions) return cached;
      }
      const node = { name, addr, port, meta, incarnation, state, versions };
      this.#pushPullCache.set(row, node);
      return node;
    });
  }

  /** Returns up to `count` random live peers. */
  randomAlive(count: number, filter: (member: Member) => boolean = () => true): readonly Member[] {
    const { members, self } = this.#shared;
    return members
      .sample(count, (row) => row !== self && row.state === "alive" && filter(toMember(row)))
      .map(toMember);
  }

  #dispatch(event: GossipEvent): void {
    switch (event.kind) {
      case "tick":
        return this.#tick();
      case "datagram":
        return this.#datagram(event.from, event.messages);
      case "merge":
        return this.#rules.merge(event.nodes, event.join);
      case "probe":
        return this.#finalProber.request(event.target);
      case "stream-ack":
        this.#finalProber.ack(event.seqNo);
        return this.#prober.streamAck(event.seqNo);
      case "stalled":
        return this.#stalled(event.ms);
      case "update-meta":
        return this.#rules.updateMeta(event.meta);
      case "hurry":
        return this.#dissemination.accelerate();
      case "leave":
        return this.#rules.leave();
      case "declare-dead":
        return this.#rules.declareDead(event.name);
      case "forget":
        return this.#forget(event.name);
      default:
        return assertNever(event);
    }
  }

  #tick(): void {
    this.#finalProber.tick();
    this.#prober.tick();
    this.#dissemination.tick();
    const { nowMs, members, self, options } = this.#shared;
    if (nowMs < this.#pushPullAtMs) return;
    this.#pushPullAtMs =
      nowMs + scalePushPullInterval(options.timing.pushPullIntervalMs, members.size);
    const partner = members.sample(1, (row) => row !== self && row.state === "alive")[0];
    if (partner !== undefined)
      this.#shared.effects.push({
        kind: "push-pull",
        to: { ip: partner.ip, port: partner.port },
        name: partner.name,
      });
  }

  #datagram(from: GossipAddress, messages: readonly DatagramMessage[]): void {
    for (const message of sortByPriority(messages))
      if (message.kind !== "user") this.#message(from, message);
    const payloads = messages.flatMap((message) =>
      message.kind === "user" ? [message.payload] : [],
    );
    if (payloads.length > 0) this.#shared.effects.push({ kind: "user", payloads });
  }

  #message(from: GossipAddress, message: Exclude<DatagramMessage, UserMessage>): void {
    switch (message.kind) {
      case "ping":
        return this.#prober.ping(from, message);
      case "indirect-ping":
        return this.#prober.indirectPing(from, message);
      case "ack":
        this.#finalProber.ack(message.seqNo);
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
        return assertNever(message);
    }
  }

  /**
   * Compensates for an event-loop stall by extending active probes and suspicions by the length of
   * the stall. Also raises the health score, at most once per probe interval.
   */
  #stalled(ms: number): void {
    const { nowMs, options, awareness } = this.#shared;
    if (options.timing.plainSwim === true) return;
    if (nowMs - this.#stallCountedMs >= options.timing.probeIntervalMs) {
      this.#stallCountedMs = nowMs;
      awareness.change(1);
    }
    this.#prober.postpone(ms);
    this.#finalProber.postpone(ms);
    for (const { suspicion } of this.#shared.members.suspects) suspicion?.postpone(ms);
    this.#shared.effects.push({ kind: "note", note: "degraded", name: this.#shared.self.name });
  }

  #forget(name: string): void {
    const row = this.#shared.members.get(name);
    if (
      row !== undefined &&
      row !== this.#shared.self &&
      (row.state === "dead" || row.state === "left")
    )
      this.#shared.members.remove(new Set([name]));
  }
}

function toMemberRow(
  { name, addr, port, meta, versions, incarnation }: PushPullNode,
  nowMs: number,
): MemberRow {
  return {
    name,
    ip: addr ?? new Uint8Array(),
    port,
    meta,
    versions,
    incarnation,
    state: "alive",
    sinceMs: nowMs,
    suspicion: undefined,
    claim: undefined,
  };
}

/**
 * Processing order: probes and acks, then alive messages, then the rest, so that a refutation is
 * handled before the suspicion that it refutes.
 */
const RANK: Readonly<Record<DatagramMessage["kind"], number>> = {
  ping: 0,
  "indirect-ping": 0,
  ack: 0,
  nack: 0,
  alive: 1,
  suspect: 2,
  dead: 2,
  user: 3,
};

function sortByPriority(messages: readonly DatagramMessage[]): readonly DatagramMessage[] {
  return messages.length < 2 ? messages : messages.toSorted((a, b) => RANK[a.kind] - RANK[b.kind]);
}
