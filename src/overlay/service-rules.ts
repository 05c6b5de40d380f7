import { isIPv4 } from "node:net";
import type { TrafficService, TrafficTask } from "../model/index.ts";

/** A network that has containers on this node. */
export interface NetworkHere {
  /** In the cluster. */
  readonly id: string;
  readonly vxlanId: number;
  /** This node's own IPv4 address in each subnet, with its prefix length. */
  readonly gateways: readonly string[];
}

/** Rules of iptables by their chains, as `iptables-save` writes them, without the name of the chain. */
export type Chains = ReadonlyMap<string, readonly string[]>;
export interface ServiceRules {
  readonly nat: Chains;
  readonly raw: Chains;
}

/** Leads from the address of each service to its own chain, which chooses one of its tasks. */
const SERVICES = "KVORUM-SERVICES";
/** A task that reaches itself by the address of its service would get packets from itself: they come from the gateway instead. */
const SELF = "KVORUM-SELF";
const UDP = "KVORUM-UDP";

/** Needs all that other rules need of the kernel. It is called from nowhere, and goes with the next change. */
const TRIAL = "KVORUM-TRIAL";
/** Says that all of them are there. */
export const LAST_CALL = `-A POSTROUTING -m conntrack --ctstate DNAT -j ${SELF}`;
/** What calls these chains. Containers pass nothing on to other networks, though the kernel has to forward packets for the rules to work. */
export const CALLS: readonly string[] = [
  ...["*filter", "-A FORWARD -m physdev ! --physdev-is-bridged -j DROP", "COMMIT"],
  ...["*raw", `:${UDP} - [0:0]`, `:${TRIAL} - [0:0]`, `-A ${TRIAL} -p udp -j CT --zone-orig 1`, `-A PREROUTING -p udp -j ${UDP}`, "COMMIT"],
  ...["*nat", `:${SERVICES} - [0:0]`, `:${SELF} - [0:0]`, `:${TRIAL} - [0:0]`],
  ...inTurns(["192.0.2.1", "192.0.2.2"], 0).map((rule) => `-A ${TRIAL} ${rule}`),
  ...[`-A PREROUTING -j ${SERVICES}`, LAST_CALL, "COMMIT"],
];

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
  readonly before: ServiceRules;
}

/** What brings connections to tasks, in turns. */
export function rulesOf(addresses: Iterable<VirtualAddress>, { networks, nodeId, before }: RulesContext): ServiceRules {
  const nat = new Map<string, readonly string[]>();
  const zones: string[] = [];
  const self = new Set<string>();
  const calls = [...networks.values()].flatMap(resolverRules);
  const known = new Map((before.raw.get(UDP) ?? []).map((rule) => [rule.split(" ")[1], Number(targetOf(rule))]));
  for (const { networkId, address, tasks, rules } of addresses) {
    const network = networks.get(networkId);
    if (network === undefined) continue;
    const gateway = withoutPrefix(network.gateways[0] ?? "");
    calls.push(`-d ${address}/32 -j ${chainOf(address)}`);
    nat.set(chainOf(address), rules);
    for (const task of tasks) if (task.nodeId === nodeId) self.add(`-s ${task.address}/32 -d ${task.address}/32 -j SNAT --to-source ${gateway}`);
    const zone = zoneOf(known.get(`${address}/32`) ?? 0, before.nat.get(chainOf(address)) ?? [], rules);
    if (zone > 0) zones.push(`-d ${address}/32 -p udp -j CT --zone-orig ${zone}`);
  }
  nat.set(SERVICES, calls).set(SELF, [...self]);
  return { nat, raw: new Map([[UDP, zones]]) };
}

/**
 * The resolver's answer leaves from the gateway of the container's own subnet, and a container that has asked another gateway would drop it. So questions are led to
 * that one, and the kernel puts the address that was asked back into the answer.
 */
function resolverRules({ gateways }: NetworkHere): readonly string[] {
  return gateways.flatMap((own) =>
    gateways
      .filter((other) => other !== own)
      .map((other) => `-s ${own} -d ${withoutPrefix(other)}/32 -p udp -m udp --dport 53 -j DNAT --to-destination ${withoutPrefix(own)}`),
  );
}

/** Input of `iptables-restore --noflush`, which takes each table from one state to the next in one step. */
export function changesOf(before: ServiceRules, after: ServiceRules): readonly string[] {
  return [...changesIn("raw", before.raw, after.raw), ...changesIn("nat", before.nat, after.nat)];
}

/** Reads our chains in what `iptables-save` writes of a table. */
export function chainsIn(saved: string): Chains {
  const chains = new Map<string, string[]>();
  for (const line of saved.split("\n")) {
    const [, declared] = /^:(KVORUM-\S+)/.exec(line) ?? [];
    if (declared !== undefined) chains.set(declared, []);
    const [, chain = "", rule = ""] = /^-A (KVORUM-\S+) (.+)$/.exec(line.trimEnd()) ?? [];
    chains.get(chain)?.push(rule);
  }
  return chains;
}

/** The tasks that the address of a service leads to, by what `iptables-save` writes. */
export function tasksBehind(address: string, saved: string): readonly string[] {
  return (chainsIn(saved).get(chainOf(address)) ?? []).map(targetOf);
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

function changesIn(table: string, before: Chains, after: Chains): readonly string[] {
  const changed = [...after].filter(([chain, rules]) => before.get(chain) !== rules && before.get(chain)?.join("\n") !== rules.join("\n"));
  const gone = [...before.keys()].filter((chain) => !after.has(chain));
  if (changed.length + gone.length === 0) return [];
  return [
    `*${table}`,
    // Naming a chain empties it.
    ...[...changed.map(([chain]) => chain), ...gone].map((chain) => `:${chain} - [0:0]`),
    ...changed.flatMap(([chain, rules]) => rules.map((rule) => `-A ${chain} ${rule}`)),
    ...gone.map((chain) => `-X ${chain}`),
    "COMMIT",
  ];
}

function withoutPrefix(address: string): string {
  return address.split("/")[0] ?? "";
}
