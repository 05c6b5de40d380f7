// Assembles the isolations of a node's pods into the rule sets of its two firewalls. Ingress and
// egress use different built-in chains of the mangle table, because ACCEPT ends only one of them.
import { isIPv4 } from "node:net";
import type { PortConfig } from "../../../../model/workload/index.ts";
import {
  canonicalizeCidr,
  EMPTY_IPTABLES_RULE_SET,
  type IptablesHook,
  type IptablesRuleSet,
} from "../host/index.ts";
import {
  DIRECTIONS,
  DISPATCH_CHAINS,
  GATE_CHAINS,
  HOST_PORTS_CHAIN,
  isUnorderedChain,
  matchPorts,
  POD_OPTIONS,
} from "./chains.ts";
import type { Isolation } from "./compiler.ts";

const IS_NEW = "-m conntrack ! --ctstate RELATED,ESTABLISHED";
/**
 * The engine translates a host port in the kernel only for IPv4 clients outside its bridges. Other
 * clients connect to its proxy process, which hides their address from the pod's chain.
 */
const HOST_PORTS_HOOK = createHook("INPUT", `! -i lo ${IS_NEW} -j ${HOST_PORTS_CHAIN}`);

/** The containers on Docker's gateway bridge, through which they reach the outside. */
export interface GatewayState {
  readonly device: string;
  /** The addresses of all containers on the bridge that are known. */
  readonly addresses: readonly string[];
  /** Maps the address of each known pod on the pod network to its address on the bridge. */
  readonly pods: ReadonlyMap<string, string>;
  /** The addresses on the pod network of the pods that are starting and not known yet. */
  readonly starting: ReadonlySet<string>;
}

/** Builds the rules for traffic on the pod network. */
export function buildOverlayRules(isolations: readonly Isolation[]): IptablesRuleSet {
  const chains = new Map<string, readonly string[]>();
  const dispatch = { ingress: new Set<string>(), egress: new Set<string>() };
  for (const { direction, address, chain, rules, peerSets } of isolations) {
    dispatch[direction].add(`${POD_OPTIONS[direction]} ${address}/32 -j ${chain}`);
    chains.set(chain, rules);
    for (const set of peerSets) chains.set(set.chain, set.rules);
  }
  return assemble(chains, dispatch, [
    createHook("FORWARD", `${IS_NEW} -j ${DISPATCH_CHAINS.egress}`),
    // DNS listens in the namespace itself.
    createHook("INPUT", `${IS_NEW} -j ${DISPATCH_CHAINS.egress}`),
    createHook(
      "POSTROUTING",
      `-m physdev --physdev-is-bridged ${IS_NEW} -j ${DISPATCH_CHAINS.ingress}`,
    ),
  ]);
}

/**
 * Builds the rules for traffic between pods and the outside. A pod that may query the cluster's DNS
 * may also query the node's `nameServers`, to which the engine sends it for external names.
 */
export function buildGatewayRules(
  isolations: readonly Isolation[],
  { device, addresses, pods, starting }: GatewayState,
  nameServers: readonly string[],
): IptablesRuleSet {
  const dnsRules = nameServers
    .filter((server) => isIPv4(server))
    .flatMap((server) =>
      ["udp", "tcp"].map((protocol) => `-d ${server}/32 ${matchPorts(protocol, 53)} -j ACCEPT`),
    );
  const chains = new Map<string, readonly string[]>();
  const dispatch = { ingress: new Set<string>(), egress: new Set<string>() };
  const hostPortRules: string[] = [];
  for (const { direction, address, chain, rules, peerSets, allowsDns, hostPorts } of isolations) {
    const [option, outer] = [POD_OPTIONS[direction], pods.get(address)];
    if (starting.has(address)) {
      dispatch[direction].add(`-j ${GATE_CHAINS[direction]}`);
      const known = addresses.map((other) => `${option} ${other}/32 -j RETURN`);
      chains.set(GATE_CHAINS[direction], [...known, "-j DROP"]);
    }
    // A pod that does not run has no claim to its host ports, which another program may be using.
    if (outer === undefined && !starting.has(address)) continue;
    for (const { port, peerSets: admitted } of hostPorts)
      for (const match of matchHostPort(port, 4)) {
        if (outer !== undefined) hostPortRules.push(`-s ${outer}/32 ${match} -j ACCEPT`);
        hostPortRules.push(
          ...admitted.map((set) => `${match} -j ${set.chain}`),
          `${match} -j DROP`,
        );
      }
    for (const set of peerSets) chains.set(set.chain, set.blockRules);
    if (outer === undefined) continue;
    dispatch[direction].add(`${option} ${outer}/32 -j ${chain}`);
    chains.set(chain, allowsDns ? [...dnsRules, ...rules] : rules);
  }
  if (hostPortRules.length > 0) chains.set(HOST_PORTS_CHAIN, hostPortRules);
  return assemble(chains, dispatch, [
    ...(hostPortRules.length > 0 ? [HOST_PORTS_HOOK] : []),
    createHook("PREROUTING", `-i ${device} ${IS_NEW} -j ${DISPATCH_CHAINS.egress}`),
    createHook("FORWARD", `-o ${device} ${IS_NEW} -j ${DISPATCH_CHAINS.ingress}`),
  ]);
}

/** Builds the IPv6 rules, which close a host port unless a policy opens it to every client. */
export function buildIpv6Rules(
  isolations: readonly Isolation[],
  { pods, starting }: GatewayState,
): IptablesRuleSet {
  const rules = isolations
    .filter(({ address }) => pods.has(address) || starting.has(address))
    .flatMap(({ hostPorts }) => hostPorts)
    .filter(({ peerSets }) => !peerSets.some((set) => set.acceptsAll))
    .flatMap(({ port }) => matchHostPort(port, 6))
    .map((match) => `${match} -j DROP`);
  if (rules.length === 0) return EMPTY_IPTABLES_RULE_SET;
  return { chains: { mangle: new Map([[HOST_PORTS_CHAIN, rules]]) }, hooks: [HOST_PORTS_HOOK] };
}

/** Returns the match for a host port, or none if its address is of the other IP version. */
function matchHostPort(
  { Protocol = "tcp", PublishedPort = 0, HostIp = "" }: PortConfig,
  version: 4 | 6,
): readonly string[] {
  const match = matchPorts(Protocol, PublishedPort);
  const cidr = ["0.0.0.0", "::"].includes(HostIp) ? undefined : canonicalizeCidr(HostIp);
  if (cidr === undefined) return [match];
  return isIPv4(HostIp) === (version === 4) ? [`-d ${cidr} ${match}`] : [];
}

function assemble(
  chains: Map<string, readonly string[]>,
  dispatch: Readonly<Record<Isolation["direction"], ReadonlySet<string>>>,
  hooks: readonly IptablesHook[],
): IptablesRuleSet {
  if (chains.size === 0) return EMPTY_IPTABLES_RULE_SET;
  for (const direction of DIRECTIONS)
    chains.set(DISPATCH_CHAINS[direction], [...dispatch[direction]]);
  return { chains: { mangle: chains }, hooks, isUnordered: isUnorderedChain };
}

function createHook(chain: string, rule: string): IptablesHook {
  return { table: "mangle", chain, rule };
}
