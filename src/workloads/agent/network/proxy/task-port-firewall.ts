import { isDeepStrictEqual } from "node:util";
import type {
  Clock,
  JobSupervisor,
  Logger,
  ProcessRunner,
} from "../../../../lib/platform/index.ts";
import { deepEqual } from "../../../../lib/util/deep-equal.ts";
import { splitRows } from "../../../../lib/util/page-stream.ts";
import {
  listTaskBackendPorts,
  type NodeAddresses,
  type PortConfig,
  type RoutingTableUpdate,
  type TaskBackendPorts,
  type TaskWithPorts,
} from "../../../../model/workload/index.ts";
import {
  canonicalizeCidr,
  EMPTY_IPTABLES_RULE_SET,
  Firewall,
  type IptablesRuleSet,
  type IptablesTables,
  ignoreCommandFailure,
  Reconciler,
} from "../host/index.ts";
import { IP_FAMILIES, type IpFamily } from "./kernel-rules.ts";
import { getTargetKey } from "./unrestricted-ports.ts";

const PORTS_CHAIN = "KVORUM-TASK-PORTS";
const REMOTE_PORTS_CHAIN = "KVORUM-TASK-REMOTE";
const SOURCES_CHAIN = "KVORUM-TASK-SOURCES";
/**
 * Also admits this node's containers. It repeats the rules of `SOURCES_CHAIN`, because a jump would
 * keep a downgraded agent from deleting that chain.
 */
const CONTAINERS_CHAIN = "KVORUM-TASK-CONTAINERS";
const CHAINS = [PORTS_CHAIN, REMOTE_PORTS_CHAIN, SOURCES_CHAIN, CONTAINERS_CHAIN];
/** The limit of the `multiport` match. */
const MAX_PORTS_PER_RULE = 15;
/**
 * Use the mangle table, because its rules run before Docker's NAT rules rewrite the packet's
 * destination. A connection that the kernel forwards for a published port therefore still has that
 * port, and passes.
 */
const HOOKS = [
  `-m addrtype --dst-type LOCAL -m conntrack --ctstate NEW -j ${PORTS_CHAIN}`,
  `-m addrtype ! --dst-type LOCAL -m conntrack --ctstate NEW -j ${REMOTE_PORTS_CHAIN}`,
].map((rule) => ({ table: "mangle", chain: "PREROUTING", rule }));

export interface TaskPortFirewallOptions {
  readonly clock: Clock;
  readonly jobs: JobSupervisor;
  /** See `ReconcilerOptions.isBestEffort`. */
  readonly isBestEffort?: boolean;
  readonly logger: Logger;
  readonly processes: ProcessRunner;
  /** CIDR blocks that may connect in addition to the cluster's nodes. */
  readonly allowedCidrs: readonly string[];
  /** Leaves the rules in place when the agent stops, because its tasks keep running. */
  readonly keepRules: boolean;
}

/** A task that has not ended. Its status lists the node ports that it has opened so far. */
export type GuardedTask = TaskWithPorts;

interface LocalPort extends PortConfig {
  readonly serviceId: string;
}

/**
 * Restricts the host ports of tasks behind published ports, so that only cluster nodes can connect
 * to them. Otherwise a client could bypass the firewall rules for a published port, or forge a
 * PROXY protocol header. The nodes' containers may connect if the target port is unrestricted.
 *
 * A container's connection to another node is masqueraded, so that node cannot tell it from a
 * proxy's. Each node therefore also checks the packets that it forwards to other nodes' task ports.
 */
export class TaskPortFirewall implements AsyncDisposable {
  readonly #options: TaskPortFirewallOptions;
  readonly #reconciler: Reconciler;
  /**
   * The backend ports to protect. Rules from a previous run are left unchanged until both the ports
   * and the nodes are known.
   */
  #ports: readonly LocalPort[] | undefined;
  #unrestrictedTargets: ReadonlySet<string> | undefined;
  /** The backend ports on other nodes by task ID, or `undefined` until the leader has responded. */
  #remotePorts: Map<string, TaskBackendPorts> | undefined;
  /** The cluster's node addresses, or `undefined` until the leader has responded. */
  #nodes: Required<NodeAddresses> | undefined;
  #rules: "unknown" | "absent" | "present" = "unknown";
  #needsNodes = false;

  constructor(options: TaskPortFirewallOptions) {
    this.#options = options;
    this.#reconciler = new Reconciler({
      ...options,
      subject: "the rules that protect task ports",
      reconcile: () => this.#reconcile(),
    });
  }

  /**
   * Digest of the known node addresses, or empty. It is `undefined` until there is a port to
   * protect, because the list of addresses can be large.
   */
  get digest(): string | undefined {
    if (!this.#needsNodes) return undefined;
    return this.#nodes?.digest ?? "";
  }

  async setTasks(tasks: readonly GuardedTask[]): Promise<void> {
    this.#needsNodes ||= tasks.some((task) =>
      task.ports.some((port) => port.PublishMode !== "host"),
    );
    const ports = tasks.flatMap((task) =>
      listTaskBackendPorts(task).map((port) => ({ ...port, serviceId: task.serviceId })),
    );
    if (deepEqual(ports, this.#ports)) return;
    this.#ports = ports;
    await this.#reconciler.request();
  }

  /** Sets the target ports that containers may connect to, as keys of `getTargetKey`. */
  async setUnrestrictedTargets(targets: ReadonlySet<string>): Promise<void> {
    if (isDeepStrictEqual(targets, this.#unrestrictedTargets)) return;
    this.#unrestrictedTargets = targets;
    await this.#reconciler.request();
  }

  /** Updates the ports of other nodes' tasks from the leader's response. */
  async updateRemotePorts(
    { whole, taskPorts = [] }: Pick<RoutingTableUpdate, "whole" | "taskPorts">,
    ownNodeId: string,
  ): Promise<void> {
    if (!whole && taskPorts.length === 0) return;
    if (whole || this.#remotePorts === undefined) this.#remotePorts = new Map();
    for (const task of taskPorts) {
      if (task.ports.length === 0 || task.nodeId === ownNodeId)
        this.#remotePorts.delete(task.taskId);
      else this.#remotePorts.set(task.taskId, task);
    }
    this.#needsNodes ||= this.#remotePorts.size > 0;
    await this.#reconciler.request();
  }

  /** Updates the allowed node addresses from the leader's response. */
  async setNodes(nodes: NodeAddresses | undefined): Promise<void> {
    if (nodes?.addresses === undefined) return;
    this.#nodes = { digest: nodes.digest, addresses: nodes.addresses };
    await this.#reconciler.request();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#reconciler[Symbol.asyncDispose]();
    if (this.#rules === "present" && !(this.#options.keepRules && this.#hasPorts))
      await this.#remove().catch(ignoreCommandFailure);
  }

  get #hasPorts(): boolean {
    return (this.#ports?.length ?? 0) + (this.#remotePorts?.size ?? 0) > 0;
  }

  async #reconcile(): Promise<boolean> {
    const ports = this.#ports;
    const nodes = this.#nodes;
    const remote = this.#remotePorts;
    if (ports === undefined || remote === undefined) return false;
    if (!this.#hasPorts) {
      // Ignore failures: an agent without access to the firewall cannot have left rules there.
      if (this.#rules === "unknown") await this.#remove().catch(ignoreCommandFailure);
      if (this.#rules === "present") await this.#remove();
      this.#rules = "absent";
      return false;
    }
    const unrestricted = this.#unrestrictedTargets;
    if (nodes === undefined || unrestricted === undefined) return false;
    const sources = [...this.#options.allowedCidrs, ...nodes.addresses];
    const guarded = { local: ports, remote: [...remote.values()], sources, unrestricted };
    let changed = false;
    for (const family of IP_FAMILIES) {
      const firewall = this.#firewall(family);
      const actual = await firewall.read();
      const rules = buildGuardRules(guarded, family.version, listContainerBridges(actual));
      if (await firewall.apply(rules, actual)) changed = true;
      this.#rules = "present";
    }
    return changed;
  }

  async #remove(): Promise<void> {
    for (const family of IP_FAMILIES) await this.#firewall(family).apply(EMPTY_IPTABLES_RULE_SET);
  }

  #firewall({ program }: IpFamily): Firewall {
    return new Firewall({
      processes: this.#options.processes,
      program,
      owns: (chain) => CHAINS.includes(chain),
    });
  }
}

interface GuardedPorts {
  readonly local: readonly LocalPort[];
  readonly unrestricted: ReadonlySet<string>;
  readonly remote: readonly TaskBackendPorts[];
  /** The addresses and CIDR blocks that may connect, of either IP version. */
  readonly sources: readonly string[];
}

/** Lists the engine's bridges. The pattern `br-+` would also match a host's bridge to its LAN. */
function listContainerBridges(tables: IptablesTables): readonly string[] {
  const natRules = tables["nat"]?.get("POSTROUTING") ?? [];
  const bridges = natRules.flatMap((rule) => / -o (br-[0-9a-f]{12}) /.exec(rule)?.[1] ?? []);
  return ["docker+", ...new Set(bridges.sort())];
}

function buildGuardRules(
  { local, remote, sources, unrestricted }: GuardedPorts,
  version: IpFamily["version"],
  bridges: readonly string[],
): IptablesRuleSet {
  const toCidrs = (address: string): readonly string[] => {
    const cidr = canonicalizeCidr(address);
    return cidr?.includes(":") === (version === 6) ? [cidr] : [];
  };
  const localRules = local.map((port) => {
    const { Protocol = "tcp", PublishedPort, serviceId } = port;
    const chain = unrestricted.has(getTargetKey(serviceId, port))
      ? CONTAINERS_CHAIN
      : SOURCES_CHAIN;
    return `-p ${Protocol} -m ${Protocol} --dport ${PublishedPort} -j ${chain}`;
  });
  const restrictedRemote = remote.map((task) => ({
    ...task,
    ports: task.ports.filter((port) => !unrestricted.has(getTargetKey(task.serviceId ?? "", port))),
  }));
  const containerRules = bridges.map((bridge) => `-i ${bridge} -j RETURN`);
  const sourceRules = [
    "-i lo -j RETURN",
    ...sources
      .flatMap(toCidrs)
      .map((cidr) => (cidr.endsWith("/0") ? "-j RETURN" : `-s ${cidr} -j RETURN`)),
    "-j DROP",
  ];
  const mangle = new Map([
    [PORTS_CHAIN, [...new Set(localRules)].sort()],
    [REMOTE_PORTS_CHAIN, buildRemoteRules(restrictedRemote, toCidrs)],
    [CONTAINERS_CHAIN, [...containerRules, ...new Set(sourceRules)]],
    [SOURCES_CHAIN, [...new Set(sourceRules)]],
  ]);
  return { chains: { mangle }, hooks: HOOKS, isUnordered: (chain) => chain === REMOTE_PORTS_CHAIN };
}

/** Groups the ports by node and protocol, so that a packet passes few rules. */
function buildRemoteRules(
  tasks: readonly TaskBackendPorts[],
  toCidrs: (address: string) => readonly string[],
): readonly string[] {
  const portsByMatch = new Map<string, Set<number>>();
  for (const { host, ports } of tasks)
    for (const cidr of toCidrs(host))
      for (const { Protocol = "tcp", PublishedPort = 0 } of ports) {
        const match = `-d ${cidr} -p ${Protocol}`;
        portsByMatch.set(match, (portsByMatch.get(match) ?? new Set<number>()).add(PublishedPort));
      }
  const rules: string[] = [];
  for (const [match, ports] of portsByMatch) {
    const sorted = [...ports].sort((a, b) => a - b);
    for (const group of splitRows(sorted, MAX_PORTS_PER_RULE))
      rules.push(`${match} -m multiport --dports ${group.join()} -j ${SOURCES_CHAIN}`);
  }
  return rules;
}
