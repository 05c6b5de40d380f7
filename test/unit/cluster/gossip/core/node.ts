import {
  type AliveMessage,
  type DatagramMessage,
  type GossipAddress,
  GossipCore,
  type GossipEffect,
  type GossipEvent,
  type GossipOptions,
  type GossipTiming,
  LAN_TIMING,
  type PingMessage,
  type PushPullNode,
} from "../../../../../src/cluster/gossip/core/index.ts";

const IP = Uint8Array.of(10, 0, 0, 1);
const META = Uint8Array.of(1, 2);
const VERSIONS = Uint8Array.of(1, 5, 2, 2, 5, 4);
const MESSAGE_BYTES = 10;

/** Members have one-letter names, and the port encodes the name. The node under test is `s`. */
export const addressOf = (name: string): GossipAddress => ({ ip: IP, port: name.charCodeAt(0) });

export function entry(name: string, fields: Partial<PushPullNode> = {}): PushPullNode {
  const { ip: addr, port } = addressOf(name);
  return {
    name,
    addr,
    port,
    meta: META,
    versions: VERSIONS,
    incarnation: 5,
    state: "alive",
    ...fields,
  };
}

export function alive(
  node: string,
  incarnation: number,
  fields: Partial<AliveMessage> = {},
): AliveMessage {
  const { addr, port, meta, versions } = entry(node);
  return { kind: "alive", node, incarnation, addr, port, meta, versions, ...fields };
}

export function suspect(node: string, incarnation = 5, from = "x"): DatagramMessage {
  return { kind: "suspect", node, incarnation, from };
}

export function dead(node: string, incarnation = 5, from = "x"): DatagramMessage {
  return { kind: "dead", node, incarnation, from };
}

export function ping(from: string, fields: Partial<PingMessage> = {}): PingMessage {
  const { ip: sourceAddr, port: sourcePort } = addressOf(from);
  return {
    kind: "ping",
    seqNo: 77,
    node: "s",
    sourceAddr,
    sourcePort,
    sourceNode: from,
    ...fields,
  };
}

/**
 * A gossip core whose peers start alive at incarnation 5. Its timers have no jitter, so it first
 * probes and gossips at 1 ms, and it sends each broadcast once. Steps return a line per effect.
 */
export class TestNode {
  readonly core: GossipCore;
  nowMs = 0;
  /** The effects of the last step. */
  effects: readonly GossipEffect[] = [];
  readonly #decoded = new Map<Uint8Array, DatagramMessage>();

  constructor(
    peers: string,
    timing: Partial<GossipTiming> = {},
    options: Partial<GossipOptions> = {},
  ) {
    let draws = 0;
    const defaults: GossipOptions = {
      name: "s",
      address: addressOf("s"),
      incarnation: 5,
      meta: META,
      versions: VERSIONS,
      timing: { ...LAN_TIMING, retransmitMult: 0, ...timing },
      known: [...peers].map((name) => entry(name)),
      random: (below) => (below >= 100 ? 0 : draws++ % below),
      encode: (message) => {
        const bytes = new Uint8Array(MESSAGE_BYTES);
        this.#decoded.set(bytes, message);
        return bytes;
      },
      ackPayload: () => undefined,
      moreBroadcasts: () => [],
      reservedBytes: () => 0,
    };
    this.core = new GossipCore({ ...defaults, ...options }, 0);
    this.takeBroadcasts();
  }

  /** The messages that the last step sent. */
  get sent(): DatagramMessage[] {
    const parts = this.effects.flatMap((effect) => (effect.kind === "send" ? effect.messages : []));
    return parts.flatMap((bytes) => this.#decoded.get(bytes) ?? []);
  }

  step(event: GossipEvent): string[] {
    this.effects = this.core.step(event, this.nowMs);
    return this.effects.map((effect) => this.#describe(effect));
  }

  tick(nowMs: number): string[] {
    this.nowMs = nowMs;
    return this.step({ kind: "tick" });
  }

  /** Delivers a datagram from the address of `x`, which is not a member. */
  receive(...messages: DatagramMessage[]): string[] {
    return this.step({ kind: "datagram", from: addressOf("x"), messages });
  }

  /** Marks a member as dead without a probe. */
  declareDead(name: string): void {
    this.step({ kind: "declare-dead", name });
  }

  /** Empties the broadcast queue by requesting an ack that carries it. */
  takeBroadcasts(): DatagramMessage[] {
    this.receive(ping("s"));
    return this.sent.slice(1);
  }

  /** Returns a member's state and incarnation, such as "alive 5". */
  status(name: string): string | undefined {
    const member = this.core.member(name);
    return member && `${member.state} ${member.incarnation}`;
  }

  #describe(effect: GossipEffect): string {
    if (effect.kind === "note") return `${effect.note} ${effect.name}`;
    if (effect.kind === "member") return `${effect.change} ${effect.member.name}`;
    if (effect.kind !== "send")
      return "name" in effect ? `${effect.kind} ${effect.name}` : effect.kind;
    const kinds = effect.messages.map((bytes) => this.#decoded.get(bytes)?.kind ?? "user");
    return `${kinds.join("+")} to ${String.fromCharCode(effect.to.port)}${effect.crc ? " (crc)" : ""}`;
  }
}
