import type { BroadcastDisseminator } from "./dissemination.ts";
import type { MemberRow } from "./members.ts";
import type { MembershipMessageHandler } from "./membership-handler.ts";
import type { AckMessage, IndirectPing, NackMessage, PingMessage } from "./messages.ts";
import type { GossipCoreState } from "./state.ts";
import type { GossipAddress, ProbeTarget } from "./types.ts";

/** First memberlist protocol versions that support TCP pings and nacks. */
const STREAM_PING_VERSION = 3;
const NACK_VERSION = 4;
/** Sequence numbers are uint32 on the wire. */
const SEQ_NO_MAX = 0xffff_ffff;
/** Maximum concurrent indirect pings handled for other members. Further requests are dropped. */
const MAX_FORWARDED = 1024;

interface Probe {
  readonly seqNo: number;
  readonly row: MemberRow;
  readonly startedMs: number;
  timeoutMs: number;
  deadlineMs: number;
  /** Whether the direct ping has timed out. */
  indirect: boolean;
  nacksExpected: number;
  nacks: number;
  streamAcked: boolean;
}

interface Forwarded {
  readonly to: GossipAddress;
  readonly name: string;
  readonly seqNo: number;
  readonly nack: boolean;
  readonly untilMs: number;
}

/**
 * The failure detector. Probes one member at a time: directly, then indirectly and over TCP (SWIM
 * §4.1, Lifeguard §III and §IV-A).
 */
export class Prober {
  readonly #shared: GossipCoreState;
  readonly #rules: MembershipMessageHandler;
  readonly #dissemination: BroadcastDisseminator;
  readonly #forwarded = new Map<number, Forwarded>();
  #probe: Probe | undefined;
  #nextAtMs: number;
  #seqNo = 0;

  constructor(
    shared: GossipCoreState,
    rules: MembershipMessageHandler,
    dissemination: BroadcastDisseminator,
  ) {
    this.#shared = shared;
    this.#rules = rules;
    this.#dissemination = dissemination;
    this.#nextAtMs =
      shared.nowMs + 1 + shared.options.random(shared.options.timing.probeIntervalMs);
  }

  get dueMs(): number {
    let due = this.#shared.leaving ? Number.POSITIVE_INFINITY : this.#nextAtMs;
    if (this.#probe !== undefined)
      due = this.#probe.indirect ? this.#probe.deadlineMs : this.#probe.timeoutMs;
    for (const { untilMs } of this.#forwarded.values()) due = Math.min(due, untilMs);
    return due;
  }

  get isProbing(): boolean {
    return this.#probe !== undefined;
  }

  tick(): void {
    const { nowMs } = this.#shared;
    this.#expireForwarded();
    const probe = this.#probe;
    if (probe !== undefined && !probe.indirect && nowMs >= probe.timeoutMs)
      this.#probeIndirectly(probe);
    if (probe !== undefined && nowMs >= probe.deadlineMs) this.#failed(probe);
    if (this.#probe === undefined && nowMs >= this.#nextAtMs && !this.#shared.leaving)
      this.#start();
  }

  postpone(ms: number): void {
    if (this.#probe === undefined) return;
    this.#probe.timeoutMs += ms;
    this.#probe.deadlineMs += ms;
  }

  ping(from: GossipAddress, message: PingMessage): void {
    const { self, options } = this.#shared;
    if (message.node !== "" && message.node !== self.name) return;
    const to =
      message.sourceAddr !== undefined && message.sourcePort > 0
        ? { ip: message.sourceAddr, port: message.sourcePort }
        : from;
    this.#dissemination.send(
      to,
      [options.encode({ kind: "ack", seqNo: message.seqNo, payload: options.ackPayload() })],
      { name: message.sourceNode },
    );
  }

  indirectPing(from: GossipAddress, message: IndirectPing): void {
    const { self, options, nowMs } = this.#shared;
    if (message.target === undefined || this.#forwarded.size >= MAX_FORWARDED) return;
    const to =
      message.sourceAddr !== undefined && message.sourcePort > 0
        ? { ip: message.sourceAddr, port: message.sourcePort }
        : from;
    const seqNo = this.nextSeqNo();
    this.#forwarded.set(seqNo, {
      to,
      name: message.sourceNode,
      seqNo: message.seqNo,
      nack: message.nack,
      untilMs: nowMs + options.timing.probeTimeoutMs,
    });
    const target = { ip: message.target, port: message.port === 0 ? self.port : message.port };
    this.#dissemination.send(target, [options.encode(this.#buildPing(seqNo, message.node))], {
      name: message.node,
    });
  }

  ack(message: AckMessage): void {
    const { options, effects, nowMs } = this.#shared;
    const forwarded = this.#forwarded.get(message.seqNo);
    if (forwarded !== undefined) {
      this.#forwarded.delete(message.seqNo);
      return this.#dissemination.send(
        forwarded.to,
        [options.encode({ kind: "ack", seqNo: forwarded.seqNo, payload: undefined })],
        { name: forwarded.name },
      );
    }
    const probe = this.#probe;
    if (probe === undefined || probe.seqNo !== message.seqNo || nowMs > probe.deadlineMs) return;
    if (!probe.indirect)
      effects.push({
        kind: "round-trip",
        name: probe.row.name,
        rttMs: nowMs - probe.startedMs,
        payload: message.payload,
      });
    this.#succeeded();
  }

  nack(message: NackMessage): void {
    if (this.#probe?.seqNo === message.seqNo) this.#probe.nacks++;
  }

  streamAck(seqNo: number): void {
    if (this.#probe?.seqNo === seqNo) this.#probe.streamAcked = true;
  }

  #start(): void {
    const { members, self, options, nowMs, awareness } = this.#shared;
    this.#nextAtMs = nowMs + options.timing.probeIntervalMs;
    const row = members.nextToProbe(
      (each) => each !== self && (each.state === "alive" || each.state === "suspect"),
      () => this.#dropDead(),
    );
    if (row === undefined) return;
    const seqNo = this.nextSeqNo();
    const deadlineMs = nowMs + awareness.scaled(options.timing.probeIntervalMs);
    this.#probe = {
      seqNo,
      row,
      startedMs: nowMs,
      timeoutMs: nowMs + options.timing.probeTimeoutMs,
      deadlineMs,
      indirect: false,
      nacksExpected: 0,
      nacks: 0,
      streamAcked: false,
    };
    this.sendPing(row, seqNo);
  }

  sendPing(target: ProbeTarget, seqNo: number): void {
    const { members, self, options } = this.#shared;
    const row = members.get(target.name);
    const ping = options.encode(this.#buildPing(seqNo, target.name));
    if (row?.state !== "suspect" || options.timing.plainSwim === true)
      return this.#dissemination.send(target, [ping], { name: target.name });
    // Notify the suspect so that it can refute immediately (Lifeguard §IV-C).
    const accusation = options.encode({
      kind: "suspect",
      incarnation: row.incarnation,
      node: row.name,
      from: self.name,
    });
    this.#dissemination.send(row, [ping, accusation], { name: row.name, crc: true });
  }

  #probeIndirectly(probe: Probe): void {
    probe.indirect = true;
    probe.nacksExpected = this.sendIndirectPings(probe.row, probe.seqNo);
    this.sendStreamPing(probe.row, probe);
  }

  /** Asks random members to ping the target. Returns how many of them will report a failure. */
  sendIndirectPings(target: ProbeTarget, seqNo: number): number {
    const { members, self, options } = this.#shared;
    let nacksExpected = 0;
    const source = { sourceAddr: self.ip, sourcePort: self.port, sourceNode: self.name };
    const helpers = members.sample(
      options.timing.indirectChecks,
      (row) => row !== self && row.name !== target.name && row.state === "alive",
    );
    for (const helper of helpers) {
      const nack = (helper.versions?.[1] ?? 0) >= NACK_VERSION && options.timing.plainSwim !== true;
      if (nack) nacksExpected++;
      const message: IndirectPing = {
        kind: "indirect-ping",
        seqNo,
        target: target.ip,
        port: target.port,
        node: target.name,
        nack,
        ...source,
      };
      this.#dissemination.send(helper, [options.encode(message)], { name: helper.name });
    }
    return nacksExpected;
  }

  sendStreamPing(target: ProbeTarget, probe: Pick<Probe, "seqNo" | "deadlineMs">): void {
    if ((target.versions?.[1] ?? 0) < STREAM_PING_VERSION) return;
    this.#shared.effects.push({
      kind: "stream-ping",
      to: { ip: target.ip, port: target.port },
      ping: this.#buildPing(probe.seqNo, target.name),
      deadlineMs: probe.deadlineMs,
    });
  }

  #succeeded(): void {
    this.#shared.awareness.change(-1);
    this.#end();
  }

  #failed(probe: Probe): void {
    const { self, awareness, effects } = this.#shared;
    this.#end();
    if (probe.streamAcked) {
      awareness.change(-1);
      effects.push({ kind: "note", note: "only-stream-works", name: probe.row.name });
      return;
    }
    // If expected nacks did not arrive, this node may be the unhealthy one, so raise its health
    // score (Lifeguard §III-A).
    awareness.change(
      probe.nacksExpected > 0
        ? probe.nacksExpected - Math.min(probe.nacks, probe.nacksExpected)
        : 1,
    );
    effects.push({ kind: "note", note: "probe-failed", name: probe.row.name });
    this.#rules.suspect({
      kind: "suspect",
      incarnation: probe.row.incarnation,
      node: probe.row.name,
      from: self.name,
    });
  }

  #end(): void {
    this.#probe = undefined;
    this.#nextAtMs = Math.max(this.#nextAtMs, this.#shared.nowMs);
  }

  #expireForwarded(): void {
    const { nowMs, options } = this.#shared;
    for (const [seqNo, { to, name, seqNo: theirs, nack, untilMs }] of this.#forwarded) {
      if (untilMs > nowMs) continue;
      this.#forwarded.delete(seqNo);
      if (nack)
        this.#dissemination.send(to, [options.encode({ kind: "nack", seqNo: theirs })], { name });
    }
  }

  #dropDead(): void {
    const { members, nowMs, options } = this.#shared;
    const gone = members
      .rows()
      .filter(
        (row) => row.state === "dead" && nowMs - row.sinceMs > options.timing.gossipToTheDeadMs,
      );
    members.remove(new Set(gone.map(({ name }) => name)));
  }

  #buildPing(seqNo: number, node: string): PingMessage {
    const { self } = this.#shared;
    return {
      kind: "ping",
      seqNo,
      node,
      sourceAddr: self.ip,
      sourcePort: self.port,
      sourceNode: self.name,
    };
  }

  nextSeqNo(): number {
    this.#seqNo = this.#seqNo === SEQ_NO_MAX ? 1 : this.#seqNo + 1;
    return this.#seqNo;
  }
}
