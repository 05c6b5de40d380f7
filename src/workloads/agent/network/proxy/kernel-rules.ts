import { formatAddress, type HostPort, parseAddress } from "../../../../lib/platform/index.ts";
import { canonicalizeCidr, type IptablesHook, type IptablesRuleSet } from "../host/index.ts";
import type { ProxyBackend } from "./balancer.ts";

/** A published port and its backends. */
export interface KernelRoute {
  readonly protocol: "tcp" | "udp";
  readonly port: number;
  readonly backends: readonly ProxyBackend[];
  /**
   * Whether all tasks run on this node. If so, responses pass through this node without
   * masquerading, and tasks see the client's real address.
   */
  readonly isLocal: boolean;
  /** Whether the backends are the containers' own ports, which the engine does not publish. */
  readonly isDirect?: boolean;
  /** The networks whose clients are forwarded. The proxy gets the others, and refuses them. */
  readonly allow?: readonly string[] | undefined;
  /** Maximum time to wait for the connections of a removed task to finish. */
  readonly drainMs: number;
}

/** An IP version. The kernel keeps separate rules for each. */
export interface IpFamily {
  readonly version: 4 | 6;
  readonly program: "iptables" | "ip6tables";
  readonly loopback: string;
  /** Path of the sysctl file that contains 1 if IP forwarding is enabled. */
  readonly forwarding: string;
}

export const IP_FAMILIES: readonly IpFamily[] = [
  {
    version: 4,
    program: "iptables",
    loopback: "127.0.0.1",
    forwarding: "/proc/sys/net/ipv4/ip_forward",
  },
  {
    version: 6,
    program: "ip6tables",
    loopback: "::1",
    forwarding: "/proc/sys/net/ipv6/conf/all/forwarding",
  },
];

/**
 * Dedicated chains, so that other programs' rules are never modified. Each published port also has
 * its own chain, which can be updated independently.
 */
export const PUBLISHED_PORT_CHAINS = {
  destination: "KVORUM-PUBLISH",
  source: "KVORUM-MASQUERADE",
  forward: "KVORUM-FORWARD",
  retry: "KVORUM-RETRY",
  probe: "KVORUM-PROBE",
} as const;
const PORT_CHAIN = "KVORUM-PORT-";
/**
 * Conntrack marks. `masqueraded` marks a connection that may be forwarded to another node, and
 * whose responses must return through this node.
 */
export const CONNECTION_MARKS = {
  masqueraded: "0x4b560000/0xffff0000",
  local: "0x4b570000/0xffff0000",
  any: "0x4b560000/0xfffe0000",
} as const;
const UNREACHABLE = {
  4: "-p icmp -m icmp --icmp-type 3/1",
  6: "-p ipv6-icmp -m icmp6 --icmpv6-type 1/3",
} as const;

const HOOKS: readonly IptablesHook[] = [
  {
    table: "nat",
    chain: "PREROUTING",
    rule: `-m addrtype --dst-type LOCAL -j ${PUBLISHED_PORT_CHAINS.destination}`,
  },
  { table: "nat", chain: "POSTROUTING", rule: `-j ${PUBLISHED_PORT_CHAINS.source}` },
  // Insert this rule after DOCKER-USER, so that an operator's filters for published ports run
  // before the packet is accepted.
  {
    table: "filter",
    chain: "FORWARD",
    rule: `-j ${PUBLISHED_PORT_CHAINS.forward}`,
    after: "-j DOCKER-USER",
  },
  {
    table: "mangle",
    chain: "POSTROUTING",
    rule: `-m conntrack ! --ctstatus ASSURED -m connmark --mark ${CONNECTION_MARKS.any} -j ${PUBLISHED_PORT_CHAINS.retry}`,
  },
];

export function isPublishedPortChain(chain: string): boolean {
  return (
    chain.startsWith(PORT_CHAIN) || Object.values<string>(PUBLISHED_PORT_CHAINS).includes(chain)
  );
}

/** Routes by the name of their chain. */
export type RoutesByIptablesChain = ReadonlyMap<string, KernelRoute>;

/**
 * Returns the routes that have a backend of this IP version. A route without such a backend gets no
 * chain, so the agent's listener accepts its connections and waits for a task.
 */
export function buildPortChains(
  routes: readonly KernelRoute[],
  version: IpFamily["version"],
): RoutesByIptablesChain {
  const reachable = routes.filter(({ backends }) =>
    backends.some((backend) => hasIpVersion(backend, version)),
  );
  return new Map(reachable.map((route) => [getPortChainName(route), route]));
}

export function getPortChainName({
  protocol,
  port,
}: Pick<KernelRoute, "protocol" | "port">): string {
  return `${PORT_CHAIN}${protocol}-${port}`;
}

/**
 * Rewrites each local backend from its Docker host port to the container's own address, using the
 * rules in the `DOCKER` chain. The kernel applies DNAT only once per connection, so Docker's rule
 * would not run after ours.
 */
export function resolveContainerBackends(
  chains: RoutesByIptablesChain,
  engineRules: readonly string[],
): RoutesByIptablesChain {
  const containers = new Map<string, HostPort>();
  for (const rule of engineRules) {
    // Skip rules with `-d`, which bind a port to one host address. Task ports never do that.
    const [, protocol, port, to] =
      /^(?!-d ).*?-p (tcp|udp) .*--dport (\d+) -j DNAT --to-destination (\S+:\d+)$/.exec(rule) ??
      [];
    if (to !== undefined) containers.set(`${port}/${protocol}`, parseAddress(to));
  }
  const resolve = (route: KernelRoute): KernelRoute => ({
    ...route,
    backends: route.backends.map((backend) =>
      backend.isLocal && !route.isDirect
        ? { ...backend, ...containers.get(`${backend.port}/${route.protocol}`) }
        : backend,
    ),
  });
  return new Map([...chains].map(([name, route]) => [name, resolve(route)]));
}

/**
 * Returns the desired rules. Each port uses round robin: with three tasks, the first rule matches
 * every third connection, the second matches every other remaining one, and the last matches the
 * rest.
 */
export function buildPublishedPortRules(
  ports: RoutesByIptablesChain,
  version: IpFamily["version"],
): IptablesRuleSet {
  const nat = new Map<string, readonly string[]>();
  // Skip DNAT for traffic from local containers, so that the agent proxies it. A bridge does not
  // send a packet back out of the port on which the packet arrived.
  const dispatch = ["-i docker+ -j RETURN"];
  for (const [name, { protocol, port, backends, isLocal, allow }] of ports) {
    const targets = backends.filter((backend) => hasIpVersion(backend, version));
    // Responses of local tasks pass this node anyway, so they can see the client's address. Clients
    // on the engine's bridges stay masqueraded, because the engine isolates its bridges.
    const keepsClient = !isLocal && targets.every((backend) => backend.isLocal);
    nat.set(name, [
      `-j CONNMARK --set-xmark ${isLocal ? CONNECTION_MARKS.local : CONNECTION_MARKS.masqueraded}`,
      ...(keepsClient ? [`! -i br-+ -j CONNMARK --set-xmark ${CONNECTION_MARKS.local}`] : []),
      ...buildRoundRobinRules(protocol, targets),
    ]);
    for (const source of matchSources(allow, version))
      dispatch.push(`${source}-p ${protocol} -m ${protocol} --dport ${port} -j ${name}`);
  }
  nat.set(PUBLISHED_PORT_CHAINS.destination, dispatch);
  nat.set(PUBLISHED_PORT_CHAINS.source, [
    `-m connmark --mark ${CONNECTION_MARKS.masqueraded} -j MASQUERADE`,
  ]);
  // The engine's rules accept only the ports that it publishes, and so no direct route.
  const filter = new Map([
    [PUBLISHED_PORT_CHAINS.forward, [`-m connmark --mark ${CONNECTION_MARKS.any} -j ACCEPT`]],
  ]);
  // When a task refuses a connection, conntrack deletes its entry. Drop the rejection packet, so
  // that the client retransmits its SYN and is routed to the next task.
  const retry = [
    "-p tcp -m tcp --tcp-flags RST RST -m conntrack --ctdir REPLY -j DROP",
    `${UNREACHABLE[version]} -j DROP`,
  ];
  return {
    chains: { nat, filter, mangle: new Map([[PUBLISHED_PORT_CHAINS.retry, retry]]) },
    hooks: HOOKS,
  };
}

/** Returns the start of a rule for each allowed network of one IP version. */
function matchSources(
  allow: KernelRoute["allow"],
  version: IpFamily["version"],
): readonly string[] {
  if (allow === undefined) return [""];
  return allow
    .flatMap((network) => canonicalizeCidr(network) ?? [])
    .filter((cidr) => cidr.includes(":") === (version === 6))
    .map((cidr) => (cidr.endsWith("/0") ? "" : `-s ${cidr} `));
}

function buildRoundRobinRules(
  protocol: KernelRoute["protocol"],
  backends: readonly ProxyBackend[],
): readonly string[] {
  return backends.map(({ host, port }, index) => {
    const every = backends.length - index;
    const match = every === 1 ? "" : ` -m statistic --mode nth --every ${every} --packet 0`;
    return `-p ${protocol}${match} -j DNAT --to-destination ${formatAddress(host, port)}`;
  });
}

function hasIpVersion({ host }: ProxyBackend, version: IpFamily["version"]): boolean {
  return host.includes(":") === (version === 6);
}

/** Returns rules that redirect this machine's connections from one loopback port to another. */
export function buildLoopbackProbeRules(
  { loopback }: IpFamily,
  ports: { readonly from: number; readonly to: number },
): IptablesRuleSet {
  const target = `-m statistic --mode nth --every 1 --packet 0 -j DNAT --to-destination ${formatAddress(loopback, ports.to)}`;
  const match = `-p tcp -d ${loopback} --dport ${ports.from}`;
  const nat = new Map([
    [
      PUBLISHED_PORT_CHAINS.probe,
      [`${match} -j CONNMARK --set-xmark ${CONNECTION_MARKS.local}`, `${match} ${target}`],
    ],
  ]);
  return {
    chains: { nat },
    hooks: [{ table: "nat", chain: "OUTPUT", rule: `-p tcp -j ${PUBLISHED_PORT_CHAINS.probe}` }],
  };
}
