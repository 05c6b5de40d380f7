import { isIPv4 } from "node:net";
import { stripPrefixLength } from "../../../../lib/util/net/subnet.ts";
import type {
  EndpointRoutingInfo,
  ServiceRoutingInfo,
  TaskRoutingInfo,
} from "../../../../model/workload/index.ts";
import { API_RELAY_PORT, HOST_RESOLVER_ADDRESS } from "../../../../model/workload/index.ts";
import { isFenceChain } from "../fence/index.ts";
import type {
  IptablesChains,
  IptablesHook,
  IptablesRuleSet,
  IptablesTables,
} from "../host/index.ts";
import { canonicalizeCidr } from "../host/index.ts";
import { isPolicyChain } from "../policy/index.ts";
import { EXIT_ADDRESS, getBridgePortName, HOST_ENDPOINT_PREFIX } from "./names.ts";

/** A network that has containers on this node. */
export interface LocalOverlayNetwork {
  /** Cluster-wide network ID. */
  readonly id: string;
  readonly vxlanId: number;
  /** This node's own IPv4 address in each subnet, with its prefix length. */
  readonly gateways: readonly string[];
}

/** How long a sticky endpoint remembers an idle client. This is the default of Kubernetes. */
const AFFINITY_TIMEOUT_S = 10_800;

/** Dispatches each virtual IP to a per-service chain, which selects a task. */
const SERVICES = "KVORUM-SERVICES";
/**
 * Hairpin NAT. When a task reaches itself through its service's virtual IP, the source address is
 * rewritten to the gateway.
 */
const SELF = "KVORUM-SELF";
const UDP = "KVORUM-UDP";

/**
 * A chain that is never executed. Its rules use every required kernel feature, so writing the chain
 * reveals a missing feature early.
 */
const TRIAL = "KVORUM-TRIAL";

const TO_HOST = `-m physdev --physdev-out ${getBridgePortName(HOST_ENDPOINT_PREFIX)}+ --physdev-is-bridged`;
/** Lets a virtual IP lead through the node's link to a backend outside the network. */
const ACCEPT_EXIT = `${TO_HOST} -m conntrack --ctstate DNAT -j ACCEPT`;

const HOOKS: readonly IptablesHook[] = [
  // Load balancing requires IP forwarding, so this rule is needed to prevent routing between
  // networks.
  { table: "filter", chain: "FORWARD", rule: "-m physdev ! --physdev-is-bridged -j DROP" },
  { table: "filter", chain: "FORWARD", rule: ACCEPT_EXIT },
  // The node's link serves its proxies. Containers must not reach the host's listeners through it.
  {
    table: "filter",
    chain: "FORWARD",
    rule: `${TO_HOST} -m conntrack --ctstate NEW -j DROP`,
    after: ACCEPT_EXIT,
  },
  { table: "raw", chain: "PREROUTING", rule: `-p udp -j ${UDP}` },
  { table: "nat", chain: "PREROUTING", rule: `-j ${SERVICES}` },
  { table: "nat", chain: "POSTROUTING", rule: `-m conntrack --ctstate DNAT -j ${SELF}` },
];

export function isServiceChain(chain: string): boolean {
  return chain.startsWith("KVORUM-") && !isPolicyChain(chain) && !isFenceChain(chain);
}

/** Returns a rule set that keeps the chains in `actual` and adds any missing base chains. */
export function adoptExistingServiceRules(actual: IptablesTables): IptablesRuleSet {
  const owned = (table: string): IptablesChains =>
    new Map([...(actual[table] ?? [])].filter(([chain]) => isServiceChain(chain)));
  return withBaseChains(owned("nat"), owned("raw"));
}

function withBaseChains(nat: IptablesChains, raw: IptablesChains): IptablesRuleSet {
  const chains = {
    raw: new Map([[UDP, []], ...raw, [TRIAL, ["-p udp -j CT --zone-orig 1"]]]),
    nat: new Map([
      [SERVICES, []],
      [SELF, []],
      ...nat,
      [TRIAL, buildRoundRobinRules(["192.0.2.1", "192.0.2.2"], 0)],
    ]),
  };
  return { chains, hooks: HOOKS };
}

/**
 * A service's virtual IP on one network and its backend tasks. All addresses are IPv4, without
 * prefix lengths.
 */
export interface ServiceVirtualIp {
  readonly networkId: string;
  readonly address: string;
  readonly tasks: readonly { readonly nodeId: string; readonly address: string }[];
  /** The iptables rules that select a task. */
  readonly rules: readonly string[];
}

/**
 * Builds a service's virtual IPs. `offset` selects the first task of the round robin, so that nodes
 * do not all send their first connection to the same task.
 */
export function buildServiceVirtualIps(
  { virtualIps, tasks, endpoint }: ServiceRoutingInfo,
  offset: number,
): readonly ServiceVirtualIp[] {
  if (endpoint !== undefined)
    return isIPv4(endpoint.address) ? [buildEndpointAddress(endpoint, tasks, offset)] : [];
  return virtualIps.flatMap(({ networkId, address }) => {
    const ip = stripPrefixLength(address);
    if (!isIPv4(ip)) return [];
    const reached = tasks.flatMap((task) => findTaskAddress(networkId, task));
    const targets = reached.map((task) => task.address);
    return [
      { networkId, address: ip, tasks: reached, rules: buildRoundRobinRules(targets, offset) },
    ];
  });
}

/**
 * Builds the rules for an endpoint's virtual IP, with separate rules for each port. A connection
 * that matches no rule is delivered to the bridge itself and is refused.
 */
function buildEndpointAddress(
  { networkId, address, ports, isSticky, apiServers }: EndpointRoutingInfo,
  all: readonly TaskRoutingInfo[],
  offset: number,
): ServiceVirtualIp {
  const tasks = all.filter(({ host }) => isIPv4(host) && !host.startsWith("127."));
  const rules = ports.flatMap(({ protocol, port }) => {
    // Skip SCTP. Its kernel module may be missing, and one failing rule would prevent all rules
    // from being applied.
    if (protocol === "sctp") return [];
    const targets = tasks.flatMap(({ host, ports: own }) =>
      own
        .filter(({ Protocol, TargetPort }) => Protocol === protocol && TargetPort === port)
        .map(({ PublishedPort }) => `${host}:${PublishedPort}`),
    );
    // The namespace has no route to the servers, so the agent relays these connections.
    if (apiServers !== undefined) targets.push(`${address}:${API_RELAY_PORT}`);
    const balancing = buildRoundRobinRules(targets, offset);
    return (isSticky ? addAffinity(balancing, address) : balancing).map(
      (rule) => `-p ${protocol} -m ${protocol} --dport ${port} ${rule}`,
    );
  });
  const reached = tasks.map(({ nodeId, host }) => ({ nodeId, address: host }));
  return { networkId, address, tasks: reached, rules };
}

/** Adds session affinity to round-robin rules, so that a returning client reaches the same task. */
function addAffinity(rules: readonly string[], address: string): readonly string[] {
  const getList = (rule: string): string =>
    `--name ${address}-${getRuleTarget(rule)} --mask 255.255.255.255 --rsource`;
  const returning = rules.map(
    (rule) =>
      `-m recent --update --seconds ${AFFINITY_TIMEOUT_S} --reap ${getList(rule)} -j DNAT --to-destination ${getRuleTarget(rule)}`,
  );
  const first = rules.map((rule) => rule.replace("-j ", `-m recent --set ${getList(rule)} -j `));
  return [...returning, ...first];
}

function findTaskAddress(
  networkId: string,
  { nodeId, networks }: TaskRoutingInfo,
): ServiceVirtualIp["tasks"] {
  const { addresses = [] } = networks.find((network) => network.networkId === networkId) ?? {};
  const address = addresses.map(stripPrefixLength).find(isIPv4);
  return address === undefined ? [] : [{ nodeId, address }];
}

export interface ServiceRulesContext {
  /** Local networks by ID. Virtual IPs on other networks get no rules on this node. */
  readonly networks: ReadonlyMap<string, LocalOverlayNetwork>;
  readonly nodeId: string;
  readonly before: IptablesTables;
}

/** Builds the rules that balance connections across tasks in round-robin order. */
export function buildServiceRules(
  addresses: Iterable<ServiceVirtualIp>,
  { networks, nodeId, before }: ServiceRulesContext,
): IptablesRuleSet {
  const nat = new Map<string, readonly string[]>();
  const zones: string[] = [];
  const self = new Set<string>();
  const jumps = [...networks.values()].flatMap(buildResolverRules);
  const known = new Map(
    (before["raw"]?.get(UDP) ?? []).map((rule) => [
      rule.split(" ")[1],
      Number(getRuleTarget(rule)),
    ]),
  );
  for (const { networkId, address, tasks, rules } of addresses) {
    const network = networks.get(networkId);
    if (network === undefined) continue;
    const gateway = stripPrefixLength(network.gateways[0] ?? "");
    if (address === HOST_RESOLVER_ADDRESS) {
      jumps.push(`-d ${address}/32 -p udp -m udp --dport 53 -j DNAT --to-destination ${gateway}`);
      self.add(`${TO_HOST} -j SNAT --to-source ${EXIT_ADDRESS}`);
    }
    jumps.push(`-d ${address}/32 -j ${getServiceChainName(address)}`);
    nat.set(getServiceChainName(address), rules);
    for (const task of tasks)
      if (task.nodeId === nodeId || task.nodeId === "")
        self.add(`-s ${task.address}/32 -d ${task.address}/32 -j SNAT --to-source ${gateway}`);
    const zone = selectConntrackZone(
      known.get(`${address}/32`) ?? 0,
      before["nat"]?.get(getServiceChainName(address)) ?? [],
      rules,
    );
    if (zone > 0) zones.push(`-d ${address}/32 -p udp -j CT --zone-orig ${zone}`);
  }
  nat.set(SERVICES, jumps).set(SELF, [...self]);
  return withBaseChains(nat, new Map([[UDP, zones]]));
}

/**
 * Returns rules that redirect DNS queries to the gateway of the container's own subnet. The
 * resolver always responds from that gateway, so a container that queried another gateway would
 * drop the response. NAT restores the queried address in the response.
 */
function buildResolverRules({ gateways }: LocalOverlayNetwork): readonly string[] {
  return gateways.flatMap((own) =>
    gateways
      .filter((other) => other !== own)
      .map(
        (other) =>
          `-s ${canonicalizeCidr(own)} -d ${stripPrefixLength(other)}/32 -p udp -m udp --dport 53 -j DNAT --to-destination ${stripPrefixLength(own)}`,
      ),
  );
}

/** Returns the addresses of the tasks behind a virtual IP. */
export function getBackendAddresses(address: string, tables: IptablesTables): readonly string[] {
  const rules = tables["nat"]?.get(getServiceChainName(address)) ?? [];
  return [...new Set(rules.map((rule) => getRuleTarget(rule).split(":")[0] ?? ""))];
}

/** Returns a rule's last argument, such as the task address of a DNAT rule. */
function getRuleTarget(rule: string): string {
  return rule.slice(rule.lastIndexOf(" ") + 1);
}

function getServiceChainName(address: string): string {
  return `KVORUM-${address}`;
}

/**
 * Builds round-robin rules. With three tasks, the first rule matches every third connection, the
 * second matches every other remaining one, and the last matches the rest.
 */
function buildRoundRobinRules(addresses: readonly string[], offset: number): readonly string[] {
  const at = addresses.length === 0 ? 0 : offset % addresses.length;
  return [...addresses.slice(at), ...addresses.slice(0, at)].map((address, index, { length }) => {
    const every = length - index;
    return `${every === 1 ? "" : `-m statistic --mode nth --every ${every} --packet 0 `}-j DNAT --to-destination ${address}`;
  });
}

/**
 * Returns the conntrack zone for a service's UDP traffic. Conntrack keeps sending a UDP client to
 * the same task even after the task is gone, so the zone changes whenever a task is removed. The
 * zone is 0 until the first removal.
 */
function selectConntrackZone(
  zone: number,
  before: readonly string[],
  after: readonly string[],
): number {
  if (before === after) return zone;
  const tasks = new Set(after.map(getRuleTarget));
  return before.every((rule) => tasks.has(getRuleTarget(rule))) ? zone : (zone % MAX_ZONE) + 1;
}

/** Conntrack zone IDs are 16 bits wide. */
const MAX_ZONE = 65_535;
