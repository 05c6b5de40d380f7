import { once } from "node:events";
import { connect } from "node:net";
import { BroadcastQueue } from "../../../src/cluster/gossip/core/broadcasts.ts";
import type {
  Address,
  DatagramMessage,
  IndirectPing,
  Ping,
  PushPull,
  PushPullNode,
  StreamMessage,
} from "../../../src/cluster/gossip/core/index.ts";
import { expectedConfirmations, LAN } from "../../../src/cluster/gossip/core/timing.ts";
import { addressText, toGossipAddress } from "../../../src/cluster/gossip/ip.ts";
import type { GossipTransportDeps } from "../../../src/cluster/gossip/streams.ts";
import { Transport } from "../../../src/cluster/gossip/transport.ts";
import { encodeStream } from "../../../src/cluster/gossip/wire/envelope.ts";
import { encodeMessage } from "../../../src/cluster/gossip/wire/memberlist.ts";
import { encodeSerf } from "../../../src/cluster/gossip/wire/serf.ts";
import { parseAddress } from "../../../src/lib/platform/index.ts";
import { insist } from "./insist.ts";

const SERVER_PORT = 8301;
/** memberlist 1 to 5, speaking 2; Serf 2 to 5, speaking 4: what agents say of themselves. */
const VERSIONS = Uint8Array.of(1, 5, 2, 2, 5, 4);
/**
 * Each server hears what is new so often. A real pool says it more often, in the same number of
 * datagrams.
 */
const TELLINGS = 4;
/** Members are probed in so many parts of each interval. */
const PROBE_TURNS = 20;
const JOIN_TIMEOUT_MS = 60_000;

interface CrowdMember {
  readonly name: string;
  readonly address: Address;
  readonly meta: Uint8Array;
  readonly transport: Transport;
  incarnation: number;
  alive: boolean;
}

interface PoolServer {
  readonly name: string;
  readonly address: Address;
  /** What it has not been told often enough yet. */
  readonly news: BroadcastQueue;
  /**
   * Rises when the server refutes a suspicion. Servers ignore suspicions of an older incarnation.
   */
  incarnation: number;
}

/**
 * Thousands of members of one pool that live in this process. Each has a socket of its own and
 * speaks the protocol with the servers: joins, answers probes, probes, accuses, refutes, gossips as
 * many datagrams as a real one. Among themselves they share what they know instead of sending it.
 */
export class CrowdPool {
  readonly #parts: GossipTransportDeps;
  readonly #servers: readonly PoolServer[];
  readonly #members: CrowdMember[] = [];
  readonly #byAddress = new Map<string, CrowdMember>();
  readonly #byName = new Map<string, CrowdMember>();
  /** What has been passed on. */
  readonly #known = new Set<string>();
  /**
   * How often a member was accused, by its name and incarnation: nobody passes on more accusations
   * than a suspicion counts.
   */
  readonly #accusations = new Map<string, number>();
  /** Probes that wait for an answer, by their number. */
  readonly #probes = new Map<number, () => void>();
  #seqNo = 0;
  #turn = 0;

  constructor(
    parts: GossipTransportDeps,
    servers: readonly { readonly name: string; readonly host: string }[],
  ) {
    this.#parts = parts;
    this.#servers = servers.map(({ name, host }) => ({
      name,
      address: toGossipAddress(host, SERVER_PORT),
      news: new BroadcastQueue(TELLINGS, () => 1),
      incarnation: 1,
    }));
    this.#every(LAN.gossipIntervalMs, () => this.#gossip());
    this.#every(LAN.probeIntervalMs / PROBE_TURNS, () => this.#probe());
  }

  /** Opens a member's port and joins the pool at one of the servers. */
  async join({
    name,
    host,
    port,
    meta,
  }: {
    readonly name: string;
    readonly host: string;
    readonly port: number;
    readonly meta: Uint8Array;
  }): Promise<void> {
    let member: CrowdMember | undefined;
    const transport = await Transport.open(`${host}:${port}`, this.#parts, {
      onDatagram: (from, messages) => {
        if (member !== undefined) for (const message of messages) this.#hear(member, from, message);
      },
      onSendFailed: () => undefined,
      onStream: (message) => ({ answer: this.#answer(message) }),
    });
    member = {
      name,
      address: toGossipAddress(host, port),
      meta,
      transport,
      incarnation: 1,
      alive: true,
    };
    this.#members.push(member);
    this.#byName.set(name, member);
    this.#byAddress.set(addressText(member.address), member);
    const [server, self] = [
      this.#servers[this.#members.length % this.#servers.length],
      listOf([member], true),
    ];
    if (server !== undefined) await insist(() => this.#introduce(server.address, self));
  }

  /**
   * Sends a member's state and receives the server's. The answer is not decoded: the members know
   * each other already.
   */
  async #introduce(server: Address, state: PushPull): Promise<void> {
    const { compress, keyring } = this.#parts;
    const socket = connect({
      ...parseAddress(addressText(server)),
      signal: AbortSignal.timeout(JOIN_TIMEOUT_MS),
    });
    socket.write(encodeStream(state, { compress, sealing: keyring.encryption }));
    await once(socket.resume(), "close");
    if (socket.bytesRead === 0) throw new Error("The server closed the stream without an answer");
  }

  /** It is gone without a word. */
  async kill(name: string): Promise<void> {
    const member = this.#byName.get(name);
    if (member === undefined) return;
    member.alive = false;
    await member.transport[Symbol.asyncDispose]();
  }

  #every(ms: number, run: () => void): void {
    setInterval(run, ms);
  }

  #hear(member: CrowdMember, from: Address, message: DatagramMessage): void {
    switch (message.kind) {
      case "ping":
        if (message.node === "" || message.node === member.name)
          member.transport.send(
            from,
            [encodeMessage({ kind: "ack", seqNo: message.seqNo, payload: undefined })],
            true,
          );
        return;
      case "indirect-ping":
        return this.#probeFor(member, from, message);
      case "ack":
        this.#probes.get(message.seqNo)?.();
        return;
      case "nack":
        return;
      case "suspect":
      case "dead": {
        const accused = this.#byName.get(message.node);
        if (accused?.alive !== true) return this.#passOn(message, from);
        // A server gossips one suspicion to many members, and it is refuted only once.
        if (message.incarnation < accused.incarnation) return;
        accused.incarnation = message.incarnation + 1;
        return this.#passOn({ kind: "alive", ...nodeOf(accused), node: accused.name });
      }
      case "alive": {
        const server = this.#servers.find(({ name }) => name === message.node);
        if (server !== undefined)
          server.incarnation = Math.max(server.incarnation, message.incarnation);
        return this.#passOn(message, from);
      }
      case "user":
        return this.#passOn(message, from);
    }
  }

  /** What one has heard, all have, and tell it to the servers. */
  #passOn(message: DatagramMessage, from?: Address): void {
    const bytes = encodeMessage(message);
    const key = bytes.toString("latin1");
    if (this.#known.has(key)) return;
    this.#known.add(key);
    if (message.kind === "suspect") {
      const accused = `${message.node} ${message.incarnation}`;
      const accusations = this.#accusations.get(accused) ?? 0;
      if (accusations > expectedConfirmations(LAN, this.#members.length)) return;
      this.#accusations.set(accused, accusations + 1);
    }
    const source = from === undefined ? "" : addressText(from);
    for (const { address, news } of this.#servers)
      if (addressText(address) !== source) news.add({ bytes });
  }

  /** A server cannot reach somebody and asks this member to try. */
  #probeFor(
    member: CrowdMember,
    asker: Address,
    { seqNo, target, port, node, nack }: IndirectPing,
  ): void {
    const answer = (kind: "ack" | "nack"): void =>
      member.transport.send(
        asker,
        [encodeMessage(kind === "ack" ? { kind, seqNo, payload: undefined } : { kind, seqNo })],
        true,
      );
    const other = this.#byName.get(node);
    if (other?.alive === true) return answer("ack");
    if (other !== undefined || target === undefined)
      return void (nack && setTimeout(() => answer("nack"), LAN.probeTimeoutMs));
    const timer = setTimeout(() => nack && answer("nack"), LAN.probeTimeoutMs);
    this.#ping(member, { name: node, address: { ip: target, port } }, () => {
      clearTimeout(timer);
      answer("ack");
    });
  }

  #ping(member: CrowdMember, to: Pick<PoolServer, "name" | "address">, answered: () => void): void {
    this.#seqNo = (this.#seqNo % 0xffff_ffff) + 1;
    const seqNo = this.#seqNo;
    this.#probes.set(seqNo, answered);
    setTimeout(() => this.#probes.delete(seqNo), LAN.probeIntervalMs);
    const { ip, port } = member.address;
    const ping: Ping = {
      kind: "ping",
      seqNo,
      node: to.name,
      sourceAddr: ip,
      sourcePort: port,
      sourceNode: member.name,
    };
    member.transport.send(to.address, [encodeMessage(ping)], true);
  }

  /** A server hears as many datagrams as in a real pool: as many as it sends. */
  #gossip(): void {
    for (const { address, news } of this.#servers) {
      for (let sent = 0; sent < LAN.gossipNodes; sent++) {
        const messages = news.take(LAN.datagramBytes);
        if (messages.length > 0) this.#anyMember()?.transport.send(address, messages, true);
      }
    }
  }

  /**
   * A part of the members probes one other each. One that does not answer within the interval is
   * suspected.
   */
  #probe(): void {
    this.#turn = (this.#turn + 1) % PROBE_TURNS;
    const all = this.#members.length + this.#servers.length;
    for (let at = this.#turn; at < this.#members.length; at += PROBE_TURNS) {
      const member = this.#members[at];
      if (member?.alive !== true) continue;
      const chosen = Math.floor(Math.random() * all);
      const server = this.#servers[chosen - this.#members.length];
      let answered = this.#members[chosen]?.alive === true;
      if (answered) continue;
      if (server !== undefined)
        this.#ping(member, server, () => {
          answered = true;
        });
      const { name: node = "", incarnation = 1 } = this.#members[chosen] ?? server ?? {};
      setTimeout(() => {
        if (!answered) this.#passOn({ kind: "suspect", incarnation, node, from: member.name });
      }, LAN.probeIntervalMs);
    }
  }

  #anyMember(): CrowdMember | undefined {
    for (let tries = 0; tries < 100; tries++) {
      const member = this.#members[Math.floor(Math.random() * this.#members.length)];
      if (member?.alive === true) return member;
    }
    return undefined;
  }

  #answer(message: StreamMessage): StreamMessage | undefined {
    if (message.kind === "push-pull") return listOf(this.#members, false);
    return message.kind === "ping"
      ? { kind: "ack", seqNo: message.seqNo, payload: undefined }
      : undefined;
  }
}

function listOf(members: readonly CrowdMember[], join: boolean): PushPull {
  const nodes = members.map(
    (member): PushPullNode => ({
      ...nodeOf(member),
      name: member.name,
      state: member.alive ? "alive" : "suspect",
    }),
  );
  const statusLTimes = new Map(members.map(({ name }) => [name, 1n]));
  const state = {
    kind: "state",
    ltime: 1n,
    statusLTimes,
    leftMembers: [],
    eventLTime: 1n,
    events: [],
    queryLTime: 1n,
  } as const;
  return { kind: "push-pull", join, nodes, userState: encodeSerf(state) };
}

function nodeOf({
  address,
  meta,
  incarnation,
}: CrowdMember): Pick<PushPullNode, "addr" | "port" | "meta" | "incarnation" | "versions"> {
  return { addr: address.ip, port: address.port, meta, incarnation, versions: VERSIONS };
}
