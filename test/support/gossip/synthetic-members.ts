// Surrounds a real agent with thousands of members that exist only as gossip messages.

import { buildClientTags } from "../../../src/cluster/gossip/consul/tags.ts";
import type { DatagramMessage, PushPullNode } from "../../../src/cluster/gossip/core/index.ts";
import {
  decodeDatagram,
  encodeDatagram,
  encodeStream,
} from "../../../src/cluster/gossip/wire/envelope.ts";
import { encodeMessage } from "../../../src/cluster/gossip/wire/memberlist.ts";
import { encodeSerfMessage, encodeTags } from "../../../src/cluster/gossip/wire/serf.ts";
import { ConnectError, type Network } from "../../../src/lib/platform/index.ts";

const PORT = 8301;
const VERSIONS = Uint8Array.of(1, 5, 2, 2, 5, 4);
const KEY = new Uint8Array(32).fill(7);
const SEALING = { key: KEY, nonce: () => new Uint8Array(12) };

export const SYNTHETIC_GOSSIP_KEY = Buffer.from(KEY).toString("base64");

/** Returns a client agent's record. A higher `incarnation` also changes one of its tags. */
export function buildSyntheticNode(number: number, incarnation = 1): PushPullNode {
  const id = `00000000-0000-4000-9000-${String(number).padStart(12, "0")}`;
  const tags = new Map(buildClientTags({ datacenter: "dc1", id, acls: 1 }));
  return {
    name: `node-${number}`,
    addr: Uint8Array.of(10, 1, number >> 8, number & 0xff),
    port: PORT,
    meta: encodeTags(tags.set("run", String(incarnation))),
    incarnation,
    state: "alive",
    versions: VERSIONS,
  };
}

export function toAliveMessage({ name, state: _, ...node }: PushPullNode): DatagramMessage {
  return { kind: "alive", node: name, ...node };
}

/** Encodes the request with which one of the nodes would start a push/pull. */
export function encodePushPull(nodes: readonly PushPullNode[], join: boolean): Buffer {
  const userState = encodeSerfMessage({
    kind: "state",
    ltime: 2n,
    statusLTimes: new Map(nodes.map(({ name }) => [name, 1n])),
    leftMembers: [],
    eventLTime: 1n,
    events: [],
    queryLTime: 1n,
  });
  return encodeStream(
    { kind: "push-pull", join, nodes, userState },
    { compress: false, sealing: SEALING },
  );
}

/**
 * A network for an agent that gossips on port 8301, on which only loopback traffic is real.
 * The members answer pings unless they are in
 * `failed`, and refuse all connections.
 */
export class SyntheticMemberNetwork {
  readonly failed = new Set<string>();
  readonly network: Network;
  #deliver: (bytes: Buffer) => void = () => undefined;

  constructor(real: Network) {
    const isReal = (address: string): boolean => address.startsWith("127.");
    this.network = {
      resolve: (host) => real.resolve(host),
      listen: (...request) => real.listen(...request),
      connect: (address, ...rest) =>
        isReal(address)
          ? real.connect(address, ...rest)
          : Promise.reject(new ConnectError(address, "the member is synthetic")),
      bindDatagrams: async (address, handlers) => {
        const socket = await real.bindDatagrams(address, handlers);
        if (!address.endsWith(`:${PORT}`)) return socket;
        this.#deliver = (bytes) => handlers.onMessage(bytes, { host: "10.1.0.0", port: PORT });
        return {
          address: socket.address,
          send: (bytes, to) => (isReal(to.host) ? socket.send(bytes, to) : this.#answer(bytes)),
          [Symbol.asyncDispose]: () => socket[Symbol.asyncDispose](),
        };
      },
    };
  }

  /** Delivers one datagram to the agent. */
  send(messages: readonly DatagramMessage[]): void {
    const options = { compress: false, crc: false, sealing: SEALING };
    this.#deliver(encodeDatagram(messages.map(encodeMessage), options));
  }

  #answer(bytes: Uint8Array): void {
    for (const message of decodeDatagram(bytes, { keys: [KEY], verify: true }, () => undefined))
      if (message.kind === "ping" && !this.failed.has(message.node))
        setImmediate(() => this.send([{ kind: "ack", seqNo: message.seqNo, payload: undefined }]));
  }
}
