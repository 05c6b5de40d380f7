// The addresses from which an agent accepts peers that prove nothing.
import type { PoolKind } from "../../../cluster/gossip/index.ts";
import { parseAddress } from "../../../lib/platform/index.ts";
import {
  matchesAnySubnet,
  parseCidrs,
  parseSubnet,
  type Subnet,
} from "../../../lib/util/net/subnet.ts";
import type { RuntimeConfig } from "../../config/index.ts";

const LOOPBACK_NETWORKS = parseCidrs(["127.0.0.0/8", "::1/128"]);
/** RFC 1918, carrier-grade NAT (as in Tailscale), unique local and link-local addresses. */
const PRIVATE_NETWORKS = parseCidrs([
  ...["10.0.0.0/8", "172.16.0.0/12", "192.168.0.0/16", "100.64.0.0/10", "169.254.0.0/16"],
  ...["fc00::/7", "fe80::/10"],
]);

export type PeerNetworkConfig = Pick<
  RuntimeConfig,
  "gossip" | "server" | "rpcBind" | "rpcAdvertise"
>;

export interface PeerNetworks {
  readonly subnets: readonly Subnet[];
  /** Completes the sentence "The address is …" for an address outside the subnets. */
  readonly refusal: string;
}

export const LOOPBACK_PEERS: PeerNetworks = {
  subnets: LOOPBACK_NETWORKS,
  refusal: "not a loopback address",
};

export function isLoopbackIp(ip: string): boolean {
  return matchesAnySubnet(LOOPBACK_NETWORKS, ip);
}

/** Reports whether other machines can reach the agent's ports for gossip or RPC. */
export function listensBeyondLoopback(config: PeerNetworkConfig): boolean {
  return !listOwnIps(config).every(isLoopbackIp);
}

/**
 * Returns the networks that the operator has named for a pool, if any. Those of the LAN also limit
 * the WAN unless it has its own, because every server listens for other datacenters by default.
 */
export function findNamedNetworks(
  { gossip }: PeerNetworkConfig,
  pool: PoolKind,
): PeerNetworks | undefined {
  const source = gossip.allowedNetworks[pool].length > 0 ? pool : "lan";
  const cidrs = gossip.allowedNetworks[source];
  if (cidrs.length === 0) return undefined;
  return { subnets: parseCidrs(cidrs), refusal: `outside serf_${source}_allowed_cidrs` };
}

/** Returns the networks of an agent whose operator has named none. */
export function getDefaultNetworks(config: PeerNetworkConfig): PeerNetworks {
  // Such an agent could still be told to join a remote one, which would then be its peer.
  if (!listensBeyondLoopback(config)) return LOOPBACK_PEERS;
  const own = [...config.gossip.hostNetworks, ...listOwnIps(config)];
  return {
    subnets: [
      ...LOOPBACK_NETWORKS,
      ...PRIVATE_NETWORKS,
      ...own.flatMap((network) => parseSubnet(network) ?? []),
    ],
    refusal: "neither private nor in a subnet of this machine",
  };
}

function listOwnIps({ gossip, server, rpcBind, rpcAdvertise }: PeerNetworkConfig): string[] {
  const pools = [gossip.lan, gossip.wan].flatMap((pool) =>
    pool ? [pool.bind, pool.advertise] : [],
  );
  const addresses = server ? [rpcBind, rpcAdvertise, ...pools] : pools;
  return addresses.map((address) => parseAddress(address).host);
}
