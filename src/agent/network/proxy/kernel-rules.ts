import { formatAddress, type HostPort, parseAddress } from "../../../lib/platform/index.ts";
import type { Hook, RuleSet } from "../host/index.ts";
import type { Backend } from "./balancer.ts";

/** A published port and where its connections go. */
export interface KernelRoute {
  readonly protocol: "tcp" | "udp";
  readonly port: number;
  readonly backends: readonly Backend[];
  /** All tasks are on this node. Their answers pass through it anyway, so the client's address is left as it is. */
  readonly isLocal: boolean;
  /** How long the connections of a task that has left are waited for. */
  readonly drainMs: number;
}

/** A version of IP, each of which the kernel has rules of its own for. */
export interface Family {
  readonly version: 4 | 6;
  readonly program: "iptables" | "ip6tables";
  /** Address of this machine for itself. */
  readonly loopback: string;
  /** Holds 1 when the kernel forwards packets. */
  readonly forwarding: string;
}

export const FAMILIES: readonly Family[] = [
  { version: 4, program: "iptables", loopback: "127.0.0.1", forwarding: "/proc/sys/net/ipv4/ip_forward" },
  { version: 6, program: "ip6tables", loopback: "::1", forwarding: "/proc/sys/net/ipv6/conf/all/forwarding" },
];

/** Chains of our own, so that nobody else's rules are touched. Each published port has one more, so that a change of its tasks concerns it alone. */
export const CHAINS = {
  destination: "KVORUM-PUBLISH",
  source: "KVORUM-MASQUERADE",
  forward: "KVORUM-FORWARD",
  retry: "KVORUM-RETRY",
  probe: "KVORUM-PROBE",
} as const;
const PORT_CHAIN = "KVORUM-PORT-";
/** Connection marks. A `masqueraded` connection may lead to another node, and its answers have to come back through this one. */
export const MARKS = { masqueraded: "0x4b560000/0xffff0000", local: "0x4b570000/0xffff0000", any: "0x4b560000/0xfffe0000" } as const;
const UNREACHABLE = { 4: "-p icmp -m icmp --icmp-type 3/1", 6: "-p ipv6-icmp -m icmp6 --icmpv6-type 1/3" } as const;

const HOOKS: readonly Hook[] = [
  { table: "nat", chain: "PREROUTING", rule: `-m addrtype --dst-type LOCAL -j ${CHAINS.destination}` },
  { table: "nat", chain: "POSTROUTING", rule: `-j ${CHAINS.source}` },
  // Operators filter published ports in DOCKER-USER, so it must see each packet before we accept it.
  { table: "filter", chain: "FORWARD", rule: `-j ${CHAINS.forward}`, after: "-j DOCKER-USER" },
  { table: "mangle", chain: "POSTROUTING", rule: `-m conntrack ! --ctstatus ASSURED -m connmark --mark ${MARKS.any} -j ${CHAINS.retry}` },
];

export function isPublishChain(chain: string): boolean {
  return chain.startsWith(PORT_CHAIN) || Object.values<string>(CHAINS).includes(chain);
}

/** Routes by the name of their chain. */
export type PortChains = ReadonlyMap<string, KernelRoute>;

/** Those with a task of that version of IP. The agent's own port takes the connections of the others, and waits for a task. */
export function portChains(routes: readonly KernelRoute[], version: Family["version"]): PortChains {
  const reached = routes.filter(({ backends }) => backends.some((backend) => isOf(backend, version)));
  return new Map(reached.map((route) => [chainOf(route), route]));
}

export function chainOf({ protocol, port }: Pick<KernelRoute, "protocol" | "port">): string {
  return `${PORT_CHAIN}${protocol}-${port}`;
}

/**
 * Replaces the engine's port of each local container with the container's own address, using the
 * rules of the engine's `DOCKER` chain. The kernel rewrites a destination only once, so the engine's
 * rule would not apply after ours.
 */
export function resolveContainers(chains: PortChains, engineRules: readonly string[]): PortChains {
  const containers = new Map<string, HostPort>();
  for (const rule of engineRules) {
    // A rule with `-d` applies to one address of the node. Tasks have no such rules.
    const [, protocol, port, to] = /^(?!-d ).*?-p (tcp|udp) .*--dport (\d+) -j DNAT --to-destination (\S+:\d+)$/.exec(rule) ?? [];
    if (to !== undefined) containers.set(`${port}/${protocol}`, parseAddress(to));
  }
  const resolve = (route: KernelRoute): KernelRoute => ({
    ...route,
    backends: route.backends.map((backend) => (backend.isHere ? { ...backend, ...containers.get(`${backend.port}/${route.protocol}`) } : backend)),
  });
  return new Map([...chains].map(([name, route]) => [name, resolve(route)]));
}

/**
 * Returns the desired rules. The rules of a port take turns: the first of three takes every third
 * connection, the next every second of the rest, and the last one what remains.
 */
export function kernelRules(ports: PortChains, version: Family["version"]): RuleSet {
  const nat = new Map<string, readonly string[]>();
  // Containers of this node go through the agent: a bridge does not send a packet back to where it came from.
  const dispatch = ["-i docker+ -j RETURN"];
  for (const [name, { protocol, port, backends, isLocal }] of ports) {
    const targets = backends.filter((backend) => isOf(backend, version));
    nat.set(name, [`-j CONNMARK --set-xmark ${isLocal ? MARKS.local : MARKS.masqueraded}`, ...turns(protocol, targets)]);
    dispatch.push(`-p ${protocol} -m ${protocol} --dport ${port} -j ${name}`);
  }
  nat.set(CHAINS.destination, dispatch);
  nat.set(CHAINS.source, [`-m connmark --mark ${MARKS.masqueraded} -j MASQUERADE`]);
  const filter = new Map([[CHAINS.forward, [`-m connmark --mark ${MARKS.masqueraded} -j ACCEPT`]]]);
  // The kernel forgets a connection that a task refuses. A client that does not hear the refusal repeats its SYN, which goes to the next task.
  const retry = ["-p tcp -m tcp --tcp-flags RST RST -m conntrack --ctdir REPLY -j DROP", `${UNREACHABLE[version]} -j DROP`];
  return { chains: { nat, filter, mangle: new Map([[CHAINS.retry, retry]]) }, hooks: HOOKS };
}

function turns(protocol: KernelRoute["protocol"], backends: readonly Backend[]): readonly string[] {
  return backends.map(({ host, port }, index) => {
    const every = backends.length - index;
    const turn = every === 1 ? "" : ` -m statistic --mode nth --every ${every} --packet 0`;
    return `-p ${protocol}${turn} -j DNAT --to-destination ${formatAddress(host, port)}`;
  });
}

function isOf({ host }: Backend, version: Family["version"]): boolean {
  return host.includes(":") === (version === 6);
}

/** Returns rules that redirect this machine's connections from one loopback port to another. */
export function probeRules({ loopback }: Family, ports: { readonly from: number; readonly to: number }): RuleSet {
  const target = `-m statistic --mode nth --every 1 --packet 0 -j DNAT --to-destination ${formatAddress(loopback, ports.to)}`;
  const match = `-p tcp -d ${loopback} --dport ${ports.from}`;
  const nat = new Map([[CHAINS.probe, [`${match} -j CONNMARK --set-xmark ${MARKS.local}`, `${match} ${target}`]]]);
  return { chains: { nat }, hooks: [{ table: "nat", chain: "OUTPUT", rule: `-p tcp -j ${CHAINS.probe}` }] };
}
