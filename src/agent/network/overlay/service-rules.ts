import { isIPv4 } from "node:net";
import type { TrafficService, TrafficTask } from "../../../model/index.ts";
import type { Chains, Hook, RuleSet, Tables } from "../host/index.ts";
import { canonicalCidr } from "../host/index.ts";

/** A network that has containers on this node. */
export interface NetworkHere {
  /** In the cluster. */
  readonly id: string;
  readonly vxlanId: number;
  /** This node's own IPv4 address in each subnet, with its prefix length. */
  readonly gateways: readonly string[];
}

/** Leads from the address of each service to its own chain, which chooses one of its tasks. */
const SERVICES = "KVORUM-SERVICES";
/** A task that reaches itself by the address of its service would get packets from itself: they come from the gateway instead. */
const SELF = "KVORUM-SELF";
const UDP = "KVORUM-UDP";

/** Never called. It uses every kernel feature that the other rules need, so a gap shows early. */
const TRIAL = "KVORUM-TRIAL";

const HOOKS: readonly Hook[] = [
  // The rules need forwarding enabled, but no packet may be routed from one network to another.
  { table: "filter", chain: "FORWARD", rule: "-m physdev ! --physdev-is-bridged -j DROP" },
  { table: "raw", chain: "PREROUTING", rule: `-p udp -j ${UDP}` },
  { table: "nat", chain: "PREROUTING", rule: `-j ${SERVICES}` },
  { table: "nat", chain: "POSTROUTING", rule: `-m conntrack --ctstate DNAT -j ${SELF}` },
];

export function isServiceChain(chain: string): boolean {
  return chain.startsWith("KVORUM-");
}

/** Returns a rule set that keeps the chains in `actual` and adds any missing base chains. */
export function adoptRules(actual: Tables): RuleSet {
  const owned = (table: string): Chains => new Map([...(actual[table] ?? [])].filter(([chain]) => isServiceChain(chain)));
  return withBaseChains(owned("nat"), owned("raw"));
}

function withBaseChains(nat: Chains, raw: Chains): RuleSet {
  const chains = {
    raw: new Map([[UDP, []], ...raw, [TRIAL, ["-p udp -j CT --zone-orig 1"]]]),
    nat: new Map([[SERVICES, []], [SELF, []], ...nat, [TRIAL, inTurns(["192.0.2.1", "192.0.2.2"], 0)]]),
  };
  return { chains, hooks: HOOKS };
}

/** The address of a service on a network, and the tasks that it leads to. All are of IPv4, without prefix lengths. */
export interface VirtualAddress {
  readonly networkId: string;
  readonly address: string;
  readonly tasks: readonly { readonly nodeId: string; readonly address: string }[];
  /** They choose a task. */
  readonly rules: readonly string[];
}

/** `turn`: with which task it begins. Else all nodes would send their first connection to the same one. */
export function virtualAddressesOf({ virtualIps, tasks }: TrafficService, turn: number): readonly VirtualAddress[] {
  return virtualIps.flatMap(({ networkId, address }) => {
    const bare = withoutPrefix(address);
    if (!isIPv4(bare)) return [];
    const reached = tasks.flatMap((task) => taskOn(networkId, task));
    const targets = reached.map((task) => task.address);
    return [{ networkId, address: bare, tasks: reached, rules: inTurns(targets, turn) }];
  });
}

function taskOn(networkId: string, { nodeId, networks }: TrafficTask): VirtualAddress["tasks"] {
  const { addresses = [] } = networks.find((network) => network.networkId === networkId) ?? {};
  const address = addresses.map(withoutPrefix).find(isIPv4);
  return address === undefined ? [] : [{ nodeId, address }];
}

export interface RulesContext {
  /** By id. Addresses on others have no rules here. */
  readonly networks: ReadonlyMap<string, NetworkHere>;
  readonly nodeId: string;
  readonly before: Tables;
}

/** What brings connections to tasks, in turns. */
export function rulesOf(addresses: Iterable<VirtualAddress>, { networks, nodeId, before }: RulesContext): RuleSet {
  const nat = new Map<string, readonly string[]>();
  const zones: string[] = [];
  const self = new Set<string>();
  const calls = [...networks.values()].flatMap(resolverRules);
  const known = new Map((before["raw"]?.get(UDP) ?? []).map((rule) => [rule.split(" ")[1], Number(targetOf(rule))]));
  for (const { networkId, address, tasks, rules } of addresses) {
    const network = networks.get(networkId);
    if (network === undefined) continue;
    const gateway = withoutPrefix(network.gateways[0] ?? "");
    calls.push(`-d ${address}/32 -j ${chainOf(address)}`);
    nat.set(chainOf(address), rules);
    for (const task of tasks) if (task.nodeId === nodeId) self.add(`-s ${task.address}/32 -d ${task.address}/32 -j SNAT --to-source ${gateway}`);
    const zone = zoneOf(known.get(`${address}/32`) ?? 0, before["nat"]?.get(chainOf(address)) ?? [], rules);
    if (zone > 0) zones.push(`-d ${address}/32 -p udp -j CT --zone-orig ${zone}`);
  }
  nat.set(SERVICES, calls).set(SELF, [...self]);
  return withBaseChains(nat, new Map([[UDP, zones]]));
}

/**
 * The resolver's answer leaves from the gateway of the container's own subnet, and a container that has asked another gateway would drop it. So questions are led to
 * that one, and the kernel puts the address that was asked back into the answer.
 */
function resolverRules({ gateways }: NetworkHere): readonly string[] {
  return gateways.flatMap((own) =>
    gateways
      .filter((other) => other !== own)
      .map((other) => `-s ${canonicalCidr(own)} -d ${withoutPrefix(other)}/32 -p udp -m udp --dport 53 -j DNAT --to-destination ${withoutPrefix(own)}`),
  );
}

/** Returns the addresses of the tasks that a service's address leads to. */
export function tasksBehind(address: string, tables: Tables): readonly string[] {
  return (tables["nat"]?.get(chainOf(address)) ?? []).map(targetOf);
}

/** The task that a rule leads to. */
function targetOf(rule: string): string {
  return rule.slice(rule.lastIndexOf(" ") + 1);
}

function chainOf(address: string): string {
  return `KVORUM-${address}`;
}

/** The first of three takes every third connection, the next every second of the rest, the last what remains. */
function inTurns(addresses: readonly string[], turn: number): readonly string[] {
  const at = addresses.length === 0 ? 0 : turn % addresses.length;
  return [...addresses.slice(at), ...addresses.slice(0, at)].map((address, index, { length }) => {
    const every = length - index;
    return `${every === 1 ? "" : `-m statistic --mode nth --every ${every} --packet 0 `}-j DNAT --to-destination ${address}`;
  });
}

/**
 * The kernel keeps sending the datagrams of a client to the same task for as long as they come, whether it is there or not. So those of a service that has lost a task are
 * tracked anew, in another zone. 0: it has lost none.
 */
function zoneOf(zone: number, before: readonly string[], after: readonly string[]): number {
  if (before === after) return zone;
  const tasks = new Set(after.map(targetOf));
  return before.every((rule) => tasks.has(targetOf(rule))) ? zone : (zone % MAX_ZONE) + 1;
}

/** Zones have 16 bits. */
const MAX_ZONE = 65_535;

function withoutPrefix(address: string): string {
  return address.split("/")[0] ?? "";
}
