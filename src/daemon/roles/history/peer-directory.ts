import { createHmac } from "node:crypto";
import { EPOCH_TAG } from "../../../cluster/gossip/index.ts";
import type { RaftConfigurationServer } from "../../../cluster/raft/index.ts";
import type { RpcTransport } from "../../../cluster/rpc/index.ts";
import type { RandomSource } from "../../../lib/platform/index.ts";
import { ignoreOperationalError } from "../../../lib/util/errors.ts";
import { asNodeId } from "../../../lib/util/ids.ts";
import type { Member } from "../../../server/index.ts";
import type { PeerServer } from "../../recovery/index.ts";
import type { GossipPools } from "../options.ts";

const CHALLENGE_BYTES = 16;

export interface KnownPeer extends PeerServer {
  /** The epoch that the server last advertised, if any. */
  readonly epoch: string | undefined;
  /**
   * Whether only the server's address is known. An unrelated cluster may be using that address now.
   */
  readonly isStranger?: boolean;
}

interface PeerDirectoryOptions {
  readonly self: PeerServer;
  readonly random: RandomSource;
  readonly rpc: RpcTransport;
  readonly pools: GossipPools | undefined;
  /** Returns the RPC addresses of `start_join`, `retry_join` and the latest lookup. */
  listJoinAddresses(): readonly string[];
  listMembers(): readonly Member[];
  listConfigured(): readonly RaftConfigurationServer[];
}

/**
 * Lists the other running servers. Gossip keeps two clusters apart, so a peer that has started a
 * cluster of its own can be found only at its address in the Raft or the agent's configuration.
 */
export class PeerDirectory {
  readonly #options: PeerDirectoryOptions;
  #outsidePool: readonly KnownPeer[] = [];
  #refusals = 0;

  constructor(options: PeerDirectoryOptions) {
    this.#options = options;
  }

  list(): readonly KnownPeer[] {
    const inPool = this.#listInPool();
    return [
      ...inPool,
      ...this.#outsidePool.filter(({ id }) => inPool.every((peer) => peer.id !== id)),
    ];
  }

  /** Calls the known addresses that no live member of the pool has. */
  async searchOutsidePool(): Promise<void> {
    const { self, pools, listJoinAddresses, listConfigured } = this.#options;
    const refusals = pools?.countClusterRefusals?.() ?? 0;
    const inPool = [self, ...this.#listInPool()];
    const absent = [...listConfigured(), ...this.#outsidePool].filter(({ id }) =>
      inPool.every((peer) => peer.id !== id),
    );
    const addresses = new Set([
      ...absent.map(({ address }) => address),
      ...(refusals > this.#refusals ? listJoinAddresses() : []),
    ]);
    this.#refusals = refusals;
    for (const { address } of inPool) addresses.delete(address);
    const found = await Promise.all(
      [...addresses].map((address) => this.#identify(address).catch(ignoreOperationalError)),
    );
    const peers = found.filter((peer) => peer !== undefined);
    this.#outsidePool = [...new Map(peers.map((peer) => [peer.id, peer])).values()];
  }

  /** Returns the proof that a server, by default this one, has the gossip key. */
  signChallenge(
    challenge: string,
    server: Pick<PeerServer, "id" | "address"> = this.#options.self,
  ): string {
    const key = this.#options.pools?.lan.primaryKey ?? "";
    return createHmac("sha256", key)
      .update(JSON.stringify(["server", challenge, server.id, server.address]))
      .digest("hex");
  }

  /** Returns the server at an address, if it has the key with which it could join the pool. */
  async #identify(dialed: string): Promise<KnownPeer | undefined> {
    const { self, rpc, random, listConfigured } = this.#options;
    const { id, name, address, epoch } = await rpc.call({ address: dialed }, "Status.Server", {});
    const server = { id: asNodeId(id), address };
    const secret = Buffer.from(random.bytes(CHALLENGE_BYTES)).toString("hex");
    const proof = await rpc.call(server, "Status.Recovery", {
      step: "identify",
      from: self.id,
      secret,
    });
    if (proof !== this.signChallenge(secret, server)) return undefined;
    const isStranger = listConfigured().every((known) => known.id !== id);
    return { ...server, name, epoch, isStranger };
  }

  #listInPool(): KnownPeer[] {
    const { self, pools, listMembers } = this.#options;
    return listMembers().flatMap(({ id, name, address, server }) => {
      const member =
        server && id !== self.id && name !== self.name ? pools?.lan.member(name) : undefined;
      const isAlive = member?.status === "alive" && member.tags.get("id") === id;
      return isAlive ? { id, name, address, epoch: member.tags.get(EPOCH_TAG) } : [];
    });
  }
}
