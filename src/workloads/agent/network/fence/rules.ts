import { isIPv4 } from "node:net";
import type { NodeNetworks } from "../../../../model/workload/index.ts";
import { canonicalizeCidr, EMPTY_IPTABLES_RULE_SET, type IptablesRuleSet } from "../host/index.ts";

const CHAIN = "KVORUM-FENCE";
/** Nothing listens on this port, so a redirected proxy is refused and tries its next task. */
const CLOSED_PORT = 1;

/** A stale node, and the parts of this node that are closed to it. */
export interface FencedNode {
  readonly id: string;
  readonly address: string;
  /** The overlay addresses that were assigned while the node was stale. */
  readonly addresses: readonly string[];
  /** The keys of the task ports that the node may know. Each is closed unless it is still held. */
  readonly ports: readonly string[];
}

export function isFenceChain(chain: string): boolean {
  return chain.startsWith(CHAIN);
}

/** Builds the host's rules, which close released task ports to stale nodes. */
export function buildPortRules(
  nodes: readonly FencedNode[],
  heldPorts: ReadonlySet<string>,
  version: 4 | 6,
): IptablesRuleSet {
  const [nat, mangle] = [new Set<string>(), new Set<string>()];
  for (const { address, ports } of nodes) {
    const source = canonicalizeCidr(address);
    if (source?.includes(":") !== (version === 6)) continue;
    for (const key of ports.filter((one) => !heldPorts.has(one))) {
      const [protocol, port] = key.split("/");
      const match = `-s ${source} -p ${protocol} -m ${protocol} --dport ${port}`;
      // A UDP flow outlasts its task, and only its first packet passes the nat table.
      if (protocol === "udp") mangle.add(`${match} -j DROP`);
      if (protocol === "tcp") nat.add(`${match} -j REDIRECT --to-ports ${CLOSED_PORT}`);
    }
  }
  const tables = Object.entries({ nat, mangle }).filter(([, rules]) => rules.size > 0);
  const rule = `-m addrtype --dst-type LOCAL -m conntrack --ctdir ORIGINAL -j ${CHAIN}`;
  return {
    chains: Object.fromEntries(tables.map(([name, all]) => [name, new Map([[CHAIN, [...all]]])])),
    hooks: tables.map(([table]) => ({ table, chain: "PREROUTING", rule })),
  };
}

/**
 * Builds the rules of the overlay namespace, which separate new addresses from the containers and
 * proxies of stale nodes. Routes and policies use only IPv4.
 */
export function buildAddressRules(
  nodes: readonly FencedNode[],
  networks: NodeNetworks["networks"],
): IptablesRuleSet {
  const matchBothWays = (addresses: readonly string[], target: string): string[] =>
    addresses
      .filter((address) => isIPv4(address))
      .flatMap((address) => ["-s", "-d"].map((side) => `${side} ${address}/32 -j ${target}`));
  const chains = new Map<string, readonly string[]>();
  const dispatch = nodes.flatMap(({ id, addresses }, index) => {
    const peers = networks.flatMap(({ members }) => members[id] ?? []);
    if (peers.length === 0 || addresses.length === 0) return [];
    const chain = `${CHAIN}-${index}`;
    chains.set(chain, matchBothWays(addresses, "DROP"));
    const peerAddresses = peers.flatMap((peer) => peer.split(" "));
    return matchBothWays(peerAddresses, chain);
  });
  if (dispatch.length === 0) return EMPTY_IPTABLES_RULE_SET;
  return {
    chains: { filter: chains.set(CHAIN, dispatch) },
    hooks: [{ table: "filter", chain: "FORWARD", rule: `-j ${CHAIN}` }],
  };
}
