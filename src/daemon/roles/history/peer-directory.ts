import { EPOCH_TAG } from "../../../cluster/gossip/index.ts";
import type { RaftConfigurationServer } from "../../../cluster/raft/index.ts";
import type { RpcTransport } from "../../../cluster/rpc/index.ts";
import { ignoreOperationalError } from "../../../lib/util/errors.ts";
import { asNodeId } from "../../../lib/util/ids.ts";
import type { Member } from "../../../server/index.ts";
import type { PeerServer } from "../../recovery/index.ts";
import type { GossipPools } from "../options.ts";

export interface KnownPeer extends PeerServer {
  /** The epoch that the server last advertised, if any. */
  readonly epoch: string | undefined;
}

interface PeerDirectoryOptions {
  readonly self: PeerServer;
  readonly rpc: RpcTransport;
  readonly pools: GossipPools | undefined;
  /** The RPC addresses of `start_join` and `retry_join`. */
  readonly joinAddresses: readonly string[];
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
    const { self, rpc, pools, joinAddresses, listConfigured } = this.#options;
    const refusals = pools?.countClusterRefusals?.() ?? 0;
    const inPool = [self, ...this.#listInPool()];
    const absent = [...listConfigured(), ...this.#outsidePool].filter(({ id }) =>
      inPool.every((peer) => peer.id !== id),
    );
    const addresses = new Set([
      ...absent.map(({ address }) => address),
      ...(refusals > this.#refusals ? joinAddresses : []),
    ]);
    this.#refusals = refusals;
    for (const { address } of inPool) addresses.delete(address);
    const found = await Promise.all(
      [...addresses].map(async (address) => {
        const stats = await rpc
          .call({ address }, "Status.Server", {})
          .catch(ignoreOperationalError);
        return stats === undefined
          ? []
          : { id: asNodeId(stats.id), name: stats.name, address, epoch: stats.epoch };
      }),
    );
    this.#outsidePool = [...new Map(found.flat().map((peer) => [peer.id, peer])).values()];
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
