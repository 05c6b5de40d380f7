import type { Clock, Logger, ProcessRunner } from "../../../lib/platform/index.ts";
import { deepEqual } from "../../../lib/util/deep-equal.ts";
import type { NodeAddresses, PortConfig, TaskRow } from "../../../model/workload/index.ts";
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

const PORTS_CHAIN = "KVORUM-TASK-PORTS";
const SOURCES_CHAIN = "KVORUM-TASK-SOURCES";
/**
 * Use the mangle table, because its rules run before Docker's NAT rules rewrite the packet's
 * destination.
 */
const HOOK = {
  table: "mangle",
  chain: "PREROUTING",
  rule: `-m addrtype --dst-type LOCAL -m conntrack --ctstate NEW -j ${PORTS_CHAIN}`,
};

export interface TaskPortFirewallOptions {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly processes: ProcessRunner;
  /** CIDR blocks that may connect in addition to the cluster's nodes. */
  readonly allowedCidrs: readonly string[];
  /** Leaves the rules in place when the agent stops, because its tasks keep running. */
  readonly keepRules: boolean;
}

/** A task that has not ended. Its status lists the node ports that it has opened so far. */
export type GuardedTask = Pick<TaskRow, "ports" | "status">;

/**
 * Restricts the host ports of tasks behind published ports, so that only cluster nodes can connect
 * to them. Otherwise a client could bypass the firewall rules for a published port, or forge a
 * PROXY protocol header.
 */
export class TaskPortFirewall implements AsyncDisposable {
  readonly #options: TaskPortFirewallOptions;
  readonly #reconciler: Reconciler;
  /**
   * The backend ports to protect. Rules from a previous run are left unchanged until both the ports
   * and the nodes are known.
   */
  #ports: readonly PortConfig[] | undefined;
  /**
   * The cluster's node addresses, or `unsupported` if the leader's version does not provide them.
   */
  #nodes: Required<NodeAddresses> | "unsupported" | undefined;
  #rules: "unknown" | "absent" | "present" = "unknown";
  #needsNodes = false;

  constructor(options: TaskPortFirewallOptions) {
    this.#options = options;
    const { clock, logger } = options;
    this.#reconciler = new Reconciler({
      clock,
      logger,
      subject: "the rules that protect task ports",
      reconcile: () => this.#reconcile(),
    });
  }

  /**
   * Digest of the known node addresses, or empty. It is `undefined` until this node gets a task
   * with a port to protect, because the list of addresses can be large.
   */
  get digest(): string | undefined {
    if (!this.#needsNodes) return undefined;
    return typeof this.#nodes === "object" ? this.#nodes.digest : "";
  }

  async setTasks(tasks: readonly GuardedTask[]): Promise<void> {
    this.#needsNodes ||= tasks.some((task) => task.ports.some((port) => !isHostMode(port)));
    const ports = tasks.flatMap(listTaskBackendPorts);
    if (deepEqual(ports, this.#ports)) return;
    this.#ports = ports;
    await this.#reconciler.request();
  }

  /** Updates the allowed node addresses from the leader's response. */
  async setNodes(nodes: NodeAddresses | undefined): Promise<void> {
    if (nodes === undefined ? this.#nodes === "unsupported" : nodes.addresses === undefined) return;
    this.#nodes =
      nodes?.addresses === undefined
        ? "unsupported"
        : { digest: nodes.digest, addresses: nodes.addresses };
    await this.#reconciler.request();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#reconciler[Symbol.asyncDispose]();
    const hasPorts = (this.#ports?.length ?? 0) > 0;
    if (this.#rules === "present" && !(this.#options.keepRules && hasPorts))
      await this.#remove().catch(ignoreCommandFailure);
  }

  async #reconcile(): Promise<boolean> {
    const ports = this.#ports;
    const nodes = this.#nodes;
    if (ports === undefined) return false;
    if (ports.length === 0 || nodes === "unsupported") {
      // Ignore failures: an agent without access to the firewall cannot have left rules there.
      if (this.#rules === "unknown") await this.#remove().catch(ignoreCommandFailure);
      if (this.#rules === "present") await this.#remove();
      this.#rules = "absent";
      return false;
    }
    if (nodes === undefined) return false;
    const sources = [...this.#options.allowedCidrs, ...nodes.addresses];
    let changed = false;
    for (const family of IP_FAMILIES) {
      const firewall = this.#firewall(family);
      const actual = await firewall.read();
      if (
        await firewall.apply(
          guardRules(ports, { sources, version: family.version, actual }),
          actual,
        )
      )
        changed = true;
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
      owns: (chain) => chain === PORTS_CHAIN || chain === SOURCES_CHAIN,
    });
  }
}

/** Returns the node ports of a task that serve only as backends of published ports. */
function listTaskBackendPorts({ ports, status }: GuardedTask): readonly PortConfig[] {
  return status.ports.filter(({ TargetPort, Protocol = "tcp" }) => {
    const published = ports.filter(
      (port) => port.TargetPort === TargetPort && (port.Protocol ?? "tcp") === Protocol,
    );
    // A port that is also published in host mode is public on purpose.
    return published.length > 0 && !published.some(isHostMode);
  });
}

function isHostMode({ PublishMode }: PortConfig): boolean {
  return PublishMode === "host";
}

interface GuardContext {
  /** Addresses and CIDR blocks of either IP version. */
  readonly sources: readonly string[];
  readonly version: IpFamily["version"];
  readonly actual: IptablesTables;
}

function guardRules(
  ports: readonly PortConfig[],
  { sources, version, actual }: GuardContext,
): IptablesRuleSet {
  const portRules = ports.map(
    ({ Protocol = "tcp", PublishedPort }) =>
      `-p ${Protocol} -m ${Protocol} --dport ${PublishedPort} -j ${SOURCES_CHAIN}`,
  );
  // Allow connections from local containers. They can already reach other nodes' backend ports,
  // because their traffic is masqueraded with this node's address.
  const bridges = (actual["nat"]?.get("POSTROUTING") ?? []).flatMap(
    (rule) => / -o (br-[0-9a-f]{12}) /.exec(rule)?.[1] ?? [],
  );
  const cidrs = sources
    .flatMap((source) => canonicalizeCidr(source) ?? [])
    .filter((cidr) => cidr.includes(":") === (version === 6));
  const sourceRules = [
    ...["lo", "docker+", ...bridges].map((device) => `-i ${device} -j RETURN`),
    ...cidrs.map((cidr) => (cidr.endsWith("/0") ? "-j RETURN" : `-s ${cidr} -j RETURN`)),
    "-j DROP",
  ];
  const mangle = new Map([
    [PORTS_CHAIN, [...new Set(portRules)].sort()],
    [SOURCES_CHAIN, [...new Set(sourceRules)]],
  ]);
  return { chains: { mangle }, hooks: [HOOK] };
}
