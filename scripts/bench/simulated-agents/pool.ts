import { once } from "node:events";
import { connect } from "node:net";
import { BroadcastQueue } from "../../../src/cluster/gossip/core/broadcasts.ts";
import type {
  DatagramMessage,
  GossipAddress,
  IndirectPing,
  PingMessage,
  PushPullMessage,
  PushPullNode,
  StreamMessage,
} from "../../../src/cluster/gossip/core/index.ts";
import {
  computeExpectedConfirmations,
  LAN_TIMING,
} from "../../../src/cluster/gossip/core/timing.ts";
import { formatGossipAddress, toGossipAddress } from "../../../src/cluster/gossip/ip.ts";
import type { GossipTransportDeps } from "../../../src/cluster/gossip/streams.ts";
import { GossipTransport } from "../../../src/cluster/gossip/transport.ts";
import { encodeStream } from "../../../src/cluster/gossip/wire/envelope.ts";
import { encodeMessage } from "../../../src/cluster/gossip/wire/memberlist.ts";
import { encodeSerfMessage } from "../../../src/cluster/gossip/wire/serf.ts";
import { parseAddress } from "../../../src/lib/platform/index.ts";
import { retryRequest } from "./retry.ts";

const SERVER_PORT = 8301;
/** Advertised protocol versions: memberlist 1 to 5 (current 2) and Serf 2 to 5 (current 4). */
const VERSIONS = Uint8Array.of(1, 5, 2, 2, 5, 4);
/**
 * Number of times each broadcast is sent to each server. A real pool retransmits more often, but
 * sends the same total number of datagrams.
 */
const RETRANSMITS = 4;
/** Number of batches into which each probe interval is divided. */
const PROBE_BATCHES = 20;
const JOIN_TIMEOUT_MS = 60_000;

interface CrowdMember {
  readonly name: string;
  readonly address: GossipAddress;
  readonly meta: Uint8Array;
  readonly transport: GossipTransport;
  incarnation: number;
  alive: boolean;
}

interface PoolServer {
  readonly name: string;
  readonly address: GossipAddress;
  /** Broadcasts still to be sent to this server. */
  readonly news: BroadcastQueue;
  /**
   * The server's incarnation number, which increases when the server refutes a suspicion. Servers
   * ignore suspicions that carry an older incarnation number.
   */
  incarnation: number;
}

/**
 * Simulates thousands of gossip members in one process. Each has its own socket and exchanges
 * realistic protocol traffic with the servers: joins, probes, suspicions, refutations and gossip.
 * The simulated members share state in memory instead of messaging each other.
 */
export class CrowdPool {
  readonly #deps: GossipTransportDeps;
  readonly #servers: readonly PoolServer[];
  readonly #members: CrowdMember[] = [];
  readonly #byAddress = new Map<string, CrowdMember>();
  readonly #byName = new Map<string, CrowdMember>();
  /** Messages that have already been forwarded. */
  readonly #known = new Set<string>();
  /**
   * Counts the suspect messages for each member name and incarnation. Once a suspicion has the
   * expected number of confirmations, further messages are not forwarded.
   */
  readonly #accusations = new Map<string, number>();
  /** Pending probes by sequence number. */
  readonly #probes = new Map<number, () => void>();
  #seqNo = 0;
  #turn = 0;

  constructor(
    parts: GossipTransportDeps,
    servers: readonly { readonly name: string; readonly host: string }[],
  ) {
    this.#deps = parts;
    this.#servers = servers.map(({ name, host }) => ({
      name,
      address: toGossipAddress(host, SERVER_PORT),
      news: new BroadcastQueue(RETRANSMITS, () => 1),
      incarnation: 1,
    }));
    this.#every(LAN_TIMING.gossipIntervalMs, () => this.#gossip());
    this.#every(LAN_TIMING.probeIntervalMs / PROBE_BATCHES, () => this.#probe());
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
    const transport = await GossipTransport.open(`${host}:${port}`, this.#deps, {
      onDatagram: (from, messages) => {
        if (member !== undefined)
          for (const message of messages) this.#handleMessage(member, from, message);
      },
      onStream: (message) => ({ response: this.#handleStream(message) }),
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
    this.#byAddress.set(formatGossipAddress(member.address), member);
    const [server, self] = [
      this.#servers[this.#members.length % this.#servers.length],
      buildPushPull([member], true),
    ];
    if (server !== undefined) await retryRequest(() => this.#introduce(server.address, self));
  }

  /**
   * Sends a member's state to a server. The server's response is discarded, because the simulated
   * members already know each other.
   */
  async #introduce(server: GossipAddress, state: PushPullMessage): Promise<void> {
    const { compress, keyring } = this.#deps;
    const socket = connect({
      ...parseAddress(formatGossipAddress(server)),
      signal: AbortSignal.timeout(JOIN_TIMEOUT_MS),
    });
    socket.write(encodeStream(state, { compress, sealing: keyring.encryption }));
    await once(socket.resume(), "close");
    if (socket.bytesRead === 0) throw new Error("The server closed the stream without an answer");
  }

  /** Simulates a crash of the member, without a leave message. */
  async kill(name: string): Promise<void> {
    const member = this.#byName.get(name);
    if (member === undefined) return;
    member.alive = false;
    await member.transport[Symbol.asyncDispose]();
  }

  #every(ms: number, run: () => void): void {
    setInterval(run, ms);
  }

  #handleMessage(member: CrowdMember, from: GossipAddress, message: DatagramMessage): void {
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
        if (accused?.alive !== true) return this.#forward(message, from);
        // A server gossips the same suspicion to many members. Skip it if it has already been
        // refuted.
        if (message.incarnation < accused.incarnation) return;
        accused.incarnation = message.incarnation + 1;
        return this.#forward({ kind: "alive", ...toNodeFields(accused), node: accused.name });
      }
      case "alive": {
        const server = this.#servers.find(({ name }) => name === message.node);
        if (server !== undefined)
          server.incarnation = Math.max(server.incarnation, message.incarnation);
        return this.#forward(message, from);
      }
      case "user":
        return this.#forward(message, from);
    }
  }

  /** Queues a new message for gossip to the servers. */
  #forward(message: DatagramMessage, from?: GossipAddress): void {
    const bytes = encodeMessage(message);
    const key = bytes.toString("latin1");
    if (this.#known.has(key)) return;
    this.#known.add(key);
    if (message.kind === "suspect") {
      const accused = `${message.node} ${message.incarnation}`;
      const accusations = this.#accusations.get(accused) ?? 0;
      if (accusations > computeExpectedConfirmations(LAN_TIMING, this.#members.length)) return;
      this.#accusations.set(accused, accusations + 1);
    }
    const source = from === undefined ? "" : formatGossipAddress(from);
    for (const { address, news } of this.#servers)
      if (formatGossipAddress(address) !== source) news.add({ bytes });
  }

  /** Handles a server's indirect ping request. */
  #probeFor(
    member: CrowdMember,
    requester: GossipAddress,
    { seqNo, target, port, node, nack }: IndirectPing,
  ): void {
    const response = (kind: "ack" | "nack"): void =>
      member.transport.send(
        requester,
        [encodeMessage(kind === "ack" ? { kind, seqNo, payload: undefined } : { kind, seqNo })],
        true,
      );
    const other = this.#byName.get(node);
    if (other?.alive === true) return response("ack");
    if (other !== undefined || target === undefined)
      return void (nack && setTimeout(() => response("nack"), LAN_TIMING.probeTimeoutMs));
    const timer = setTimeout(() => nack && response("nack"), LAN_TIMING.probeTimeoutMs);
    this.#ping(member, { name: node, address: { ip: target, port } }, () => {
      clearTimeout(timer);
      response("ack");
    });
  }

  #ping(
    member: CrowdMember,
    to: Pick<PoolServer, "name" | "address">,
    responded: () => void,
  ): void {
    this.#seqNo = (this.#seqNo % 0xffff_ffff) + 1;
    const seqNo = this.#seqNo;
    this.#probes.set(seqNo, responded);
    setTimeout(() => this.#probes.delete(seqNo), LAN_TIMING.probeIntervalMs);
    const { ip, port } = member.address;
    const ping: PingMessage = {
      kind: "ping",
      seqNo,
      node: to.name,
      sourceAddr: ip,
      sourcePort: port,
      sourceNode: member.name,
    };
    member.transport.send(to.address, [encodeMessage(ping)], true);
  }

  /**
   * Sends gossip to the servers. As in a real pool, each server receives as many datagrams as it
   * sends.
   */
  #gossip(): void {
    for (const { address, news } of this.#servers) {
      for (let sent = 0; sent < LAN_TIMING.gossipNodes; sent++) {
        const messages = news.take(LAN_TIMING.datagramBytes);
        if (messages.length > 0) this.#anyMember()?.transport.send(address, messages, true);
      }
    }
  }

  /**
   * Makes each member in the next batch probe one random target. A target that does not respond
   * within the probe interval is marked as suspect.
   */
  #probe(): void {
    this.#turn = (this.#turn + 1) % PROBE_BATCHES;
    const all = this.#members.length + this.#servers.length;
    for (let at = this.#turn; at < this.#members.length; at += PROBE_BATCHES) {
      const member = this.#members[at];
      if (member?.alive !== true) continue;
      const chosen = Math.floor(Math.random() * all);
      const server = this.#servers[chosen - this.#members.length];
      let responded = this.#members[chosen]?.alive === true;
      if (responded) continue;
      if (server !== undefined)
        this.#ping(member, server, () => {
          responded = true;
        });
      const { name: node = "", incarnation = 1 } = this.#members[chosen] ?? server ?? {};
      setTimeout(() => {
        if (!responded) this.#forward({ kind: "suspect", incarnation, node, from: member.name });
      }, LAN_TIMING.probeIntervalMs);
    }
  }

  #anyMember(): CrowdMember | undefined {
    for (let tries = 0; tries < 100; tries++) {
      const member = this.#members[Math.floor(Math.random() * this.#members.length)];
      if (member?.alive === true) return member;
    }
    return undefined;
  }

  #handleStream(message: StreamMessage): StreamMessage | undefined {
    if (message.kind === "push-pull") return buildPushPull(this.#members, false);
    return message.kind === "ping"
      ? { kind: "ack", seqNo: message.seqNo, payload: undefined }
      : undefined;
  }
}

function buildPushPull(members: readonly CrowdMember[], join: boolean): PushPullMessage {
  const nodes = members.map(
    (member): PushPullNode => ({
      ...toNodeFields(member),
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
  return { kind: "push-pull", join, nodes, userState: encodeSerfMessage(state) };
}

function toNodeFields({
  address,
  meta,
  incarnation,
}: CrowdMember): Pick<PushPullNode, "addr" | "port" | "meta" | "incarnation" | "versions"> {
  return { addr: address.ip, port: address.port, meta, incarnation, versions: VERSIONS };
}
