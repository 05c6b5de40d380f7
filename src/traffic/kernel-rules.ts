import { formatAddress, type HostPort, parseAddress } from "../platform/index.ts";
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
const UNREACHABLE = { 4: "-p icmp --icmp-type host-unreachable", 6: "-p icmpv6 --icmpv6-type address-unreachable" } as const;

/** Routes by the name of their chain. */
export type PortChains = ReadonlyMap<string, KernelRoute>;

/** Chains of ports, and what each was last written for. */
export type WrittenPorts = ReadonlyMap<string, KernelRoute | undefined>;

/** Those with a task of that version of IP. The agent's own port takes the connections of the others, and waits for a task. */
export function portChains(routes: readonly KernelRoute[], version: Family["version"]): PortChains {
  const reached = routes.filter(({ backends }) => backends.some((backend) => isOf(backend, version)));
  return new Map(reached.map((route) => [chainOf(route), route]));
}

export function chainOf({ protocol, port }: Pick<KernelRoute, "protocol" | "port">): string {
  return `${PORT_CHAIN}${protocol}-${port}`;
}

/** The containers behind the ports of the Docker engine, by keys such as `49153/tcp`, from the output of `iptables -t nat -S DOCKER`. */
export function engineForwardsIn(listed: string): ReadonlyMap<string, HostPort> {
  // A rule with `-d` holds for one address of the node. Tasks have none of those.
  const rules = listed.matchAll(/^-A DOCKER (?!-d ).*?-p (tcp|udp) .*--dport (\d+) -j DNAT --to-destination (\S+:\d+)$/gm);
  return new Map([...rules].map(([, protocol, port, to = ""]) => [`${port}/${protocol}`, parseAddress(to)]));
}

/** The same as `iptables -S` tells of them, whoever has written them. */
export function portChainsIn(listed: string): WrittenPorts {
  return new Map([...listed.matchAll(new RegExp(`^-N (${PORT_CHAIN}\\S+)$`, "gm"))].map(([, name = ""]) => [name, undefined]));
}

/**
 * Input of `iptables-restore --noflush`, which brings our chains from `before` to `after` in one step. The rules of a port take turns: the first of three takes every
 * third connection, the next every second of the rest, the last what remains. Nothing when nothing has changed.
 */
export function kernelRules(before: WrittenPorts, after: PortChains, version: Family["version"]): readonly string[] {
  const { destination, source, forward, retry } = CHAINS;
  const routes = [...after].map(([name, route]) => ({ name, ...route }));
  const ports = routes.flatMap(({ name, protocol, backends, isLocal }) => {
    if (before.get(name)?.backends === backends) return [];
    const targets = backends.filter((backend) => isOf(backend, version));
    return [`:${name} - [0:0]`, `-A ${name} -j CONNMARK --set-xmark ${isLocal ? MARKS.local : MARKS.masqueraded}`, ...turns(name, protocol, targets)];
  });
  const gone = [...before.keys()].filter((name) => !after.has(name));
  const isKnown = before.size > 0 && routes.every(({ name }) => before.get(name) !== undefined);
  if (isKnown && gone.length === 0) return ports.length === 0 ? [] : ["*nat", ...ports, "COMMIT"];

  const lead = routes.map(({ name, protocol, port }) => `-A ${destination} -p ${protocol} --dport ${port} -j ${name}`);
  const removed = gone.flatMap((name) => [`-F ${name}`, `-X ${name}`]);
  return [
    "*nat",
    ...ports,
    `:${destination} - [0:0]`,
    `:${source} - [0:0]`,
    // Containers of this node go through the agent: a bridge does not send a packet back to where it came from.
    `-A ${destination} -i docker+ -j RETURN`,
    ...lead,
    `-A ${source} -m connmark --mark ${MARKS.masqueraded} -j MASQUERADE`,
    ...removed,
    "COMMIT",
    "*filter",
    `:${forward} - [0:0]`,
    `-A ${forward} -m connmark --mark ${MARKS.masqueraded} -j ACCEPT`,
    "COMMIT",
    // The kernel forgets a connection that a task refuses. A client that does not hear the refusal repeats its SYN, which goes to the next task.
    "*mangle",
    `:${retry} - [0:0]`,
    `-A ${retry} -p tcp --tcp-flags RST RST -m conntrack --ctdir REPLY -j DROP`,
    `-A ${retry} ${UNREACHABLE[version]} -j DROP`,
    "COMMIT",
  ];
}

function turns(chain: string, protocol: KernelRoute["protocol"], backends: readonly Backend[]): readonly string[] {
  return backends.map(({ host, port }, index) => {
    const every = backends.length - index;
    const turn = every === 1 ? "" : ` -m statistic --mode nth --every ${every} --packet 0`;
    return `-A ${chain} -p ${protocol}${turn} -j DNAT --to-destination ${formatAddress(host, port)}`;
  });
}

function isOf({ host }: Backend, version: Family["version"]): boolean {
  return host.includes(":") === (version === 6);
}

/** Input of the same program: connections of this machine to its port `from` lead to its port `to`. */
export function probeRules({ loopback }: Family, ports: { readonly from: number; readonly to: number }): readonly string[] {
  const target = `-m statistic --mode nth --every 1 --packet 0 -j DNAT --to-destination ${formatAddress(loopback, ports.to)}`;
  const rule = `-A ${CHAINS.probe} -p tcp -d ${loopback} --dport ${ports.from}`;
  return ["*nat", `:${CHAINS.probe} - [0:0]`, `${rule} -j CONNMARK --set-xmark ${MARKS.local}`, `${rule} ${target}`, "COMMIT"];
}
