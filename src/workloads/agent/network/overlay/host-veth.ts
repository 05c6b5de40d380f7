import type { Clock, JobSupervisor, Logger } from "../../../../lib/platform/index.ts";
import { KvorumError } from "../../../../lib/util/errors.ts";
import {
  ENDPOINT_NETWORK,
  type NetworkRow,
  type NodeNetworks,
} from "../../../../model/workload/index.ts";
import { ignoreCommandFailure, Reconciler } from "../host/index.ts";
import type { EngineNetwork } from "./engine-network.ts";
import { deriveContainerMac } from "./forwarding-table.ts";
import { HOST_LINK_TABLE, type HostLink, type HostLinkAccess } from "./host-access.ts";
import type { KernelNetworkClient } from "./kernel.ts";
import type { ClusterAddressAllocator } from "./local-addresses.ts";
import {
  EXIT_ADDRESS,
  HOST_ENDPOINT_PREFIX,
  HOST_LINK_PREFIX,
  OVERLAY_NAMESPACE,
} from "./names.ts";

export interface HostVethManagerOptions {
  readonly clock: Clock;
  readonly jobs: JobSupervisor;
  readonly logger: Logger;
  readonly kernel: Pick<KernelNetworkClient, "hostVeths" | "run" | "runWithInput">;
  readonly access: HostLinkAccess;
  /** Throws an error with code `unavailable` if the node is not part of a cluster. */
  cluster(): ClusterAddressAllocator;
  getLatestNetworks(): NodeNetworks | undefined;
  describe(row: NetworkRow): Promise<EngineNetwork>;
  /**
   * Creates a veth pair, attaches one end to the network's bridge, and returns the name of the
   * other end.
   */
  join(network: EngineNetwork, endpointId: string): Promise<string>;
  leave(endpointId: string): Promise<void>;
}

interface DesiredLink extends HostLink {
  readonly network: EngineNetwork;
  /** The node's address on the network, with its prefix length. */
  readonly address: string;
}

/**
 * Connects the node itself to overlay networks, so that the proxy can forward connections to tasks
 * that have no host port. The node joins like a standalone container: it has an address of its own
 * and a veth pair, one end of which stays on the host.
 */
export class HostVethManager implements AsyncDisposable {
  /** Resolves once the node has first had a link to each network that was set. */
  readonly joined: Promise<void>;
  #resolveJoined: () => void = () => undefined;
  readonly #options: HostVethManagerOptions;
  readonly #reconciler: Reconciler;
  /** IDs of the networks to join. Until this is set, the node stays in its current networks. */
  #wanted: ReadonlySet<string> | undefined;
  /** Addresses of the devices that the agent has configured or adopted, by device name. */
  readonly #configured = new Map<string, string>();
  /**
   * Whether the host is known to have no overlay devices, including devices left by a previous run
   * of the agent.
   */
  #isClean = false;
  /** The links that the routing rules were last written for. */
  #links: readonly HostLink[] = [];
  #keepsLinks = false;

  constructor(options: HostVethManagerOptions) {
    this.#options = options;
    this.joined = new Promise((resolve) => (this.#resolveJoined = resolve));
    this.#reconciler = new Reconciler({
      ...options,
      subject: "this node's links to overlay networks",
      reconcile: ({ verify }) => this.#reconcile(verify),
    });
  }

  /** Sets the networks to join. Resolves after the next attempt to apply them. */
  setNetworks(ids: ReadonlySet<string>): Promise<void> {
    this.#wanted = ids;
    return this.renew();
  }

  /** Applies the cluster's latest state. */
  renew(): Promise<void> {
    return this.#reconciler.request();
  }

  /** Leaves the links and their rules in place when the agent stops. The next run adopts them. */
  keepLinks(): void {
    this.#keepsLinks = true;
  }

  /** Removes the links and their routes. The addresses stay allocated for the next run. */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.#reconciler[Symbol.asyncDispose]();
    if (this.#keepsLinks) return;
    for (const device of this.#configured.keys())
      await this.#remove(device).catch(ignoreCommandFailure);
    if (this.#links.length === 0) return;
    await this.#options.access.applyRoutingRules([]).catch(ignoreCommandFailure);
    await this.#options.access.applyFirewallRules([]).catch(ignoreCommandFailure);
  }

  async #reconcile(verify: boolean): Promise<boolean> {
    const latest = this.#options.getLatestNetworks();
    if (latest === undefined) return false;
    const cluster = this.#options.cluster();
    const joined = latest.networks.flatMap(({ network }) => {
      const own = network.containers?.find((one) => one.isNode && one.nodeId === cluster.nodeId);
      return own === undefined ? [] : [{ row: network, address: own.address }];
    });
    const retained = joined.filter(({ row }) => this.#wanted?.has(row.id) ?? true);
    const changed = await this.#syncDevices(retained, verify);
    const isLinked = (id: string): boolean => retained.some(({ row }) => row.id === id);
    if (this.#wanted !== undefined && [...this.#wanted].every(isLinked)) this.#resolveJoined();
    // The attach and detach requests below cause a cluster update, which triggers another
    // reconciliation.
    for (const { row, address } of joined.filter((link) => !retained.includes(link)))
      await cluster.detach(row.id, address.split("/")[0] ?? "");
    for (const id of this.#wanted ?? [])
      if (!joined.some(({ row }) => row.id === id)) await cluster.attachNode(id);
    return changed;
  }

  async #syncDevices(
    links: readonly { readonly row: NetworkRow; readonly address: string }[],
    verify: boolean,
  ): Promise<boolean> {
    if (links.length === 0 && this.#isClean) return false;
    this.#isClean = false;
    const desired = new Map<string, DesiredLink>();
    if (!verify && this.#isConfigured(links.map(({ address }) => address))) return false;
    for (const { row, address } of links) {
      const network = await this.#options.describe(row);
      const device = `${HOST_LINK_PREFIX}${network.vxlanId}`;
      const subnets = [...network.subnets, ...(network.routes ?? [])].filter(
        (subnet) => !subnet.includes(":"),
      );
      // As in Kubernetes, every process on a node can reach pods and cluster IPs.
      const isOpenToUsers = row.spec.Name === ENDPOINT_NETWORK;
      desired.set(device, { device, subnets, isOpenToUsers, network, address });
    }
    const veths = await this.#options.kernel.hostVeths();
    const present = [...veths].filter((name) => name.startsWith(HOST_LINK_PREFIX));
    for (const link of desired.values())
      if (veths.has(link.device) && !this.#configured.has(link.device)) await this.#adopt(link);
    const isCurrent = (device: string): boolean =>
      veths.has(device) &&
      desired.has(device) &&
      this.#configured.get(device) === desired.get(device)?.address;
    const stale = [...new Set([...present, ...this.#configured.keys()])].filter(
      (device) => !isCurrent(device),
    );
    const missing = [...desired.values()].filter(({ device }) => !isCurrent(device));
    for (const device of stale) await this.#remove(device);
    const repaired = await this.#restrictAccess([...desired.values()]);
    for (const link of missing) await this.#add(link);
    for (const link of desired.values()) if (link.isOpenToUsers) await this.#routeExit(link);
    this.#isClean = links.length === 0;
    return repaired || stale.length + missing.length > 0;
  }

  /** Writes the access rules. Without a firewall, the routing rules alone protect the links. */
  async #restrictAccess(links: readonly HostLink[]): Promise<boolean> {
    const { access, logger } = this.#options;
    this.#links = links;
    const rerouted = await access.applyRoutingRules(links);
    try {
      return (await access.applyFirewallRules(links)) || rerouted;
    } catch (error) {
      if (!(error instanceof KvorumError)) throw error;
      if (rerouted && links.length > 0)
        logger.warn(
          "Failed to filter this node's links to overlay networks, so local users can reach their containers; install iptables",
          { error: error.message },
        );
      return rerouted;
    }
  }

  #isConfigured(addresses: readonly string[]): boolean {
    const configured = new Set(this.#configured.values());
    return (
      configured.size > 0 &&
      configured.size === addresses.length &&
      addresses.every((address) => configured.has(address))
    );
  }

  /** Keeps a link of the previous run if it is complete, so that connections through it survive. */
  async #adopt({ device, address, subnets }: DesiredLink): Promise<void> {
    const lines = [`addr show dev ${device} up`, `route show table all dev ${device}`];
    const shown = await this.#options.kernel.runWithInput(lines, "ip", "-4", "-batch", "-");
    const expected = [`inet ${address} `, ...subnets.map((to) => `${to} table ${HOST_LINK_TABLE}`)];
    if (expected.every((text) => shown.includes(text))) this.#configured.set(device, address);
  }

  async #add({ device, subnets, network, address }: DesiredLink): Promise<void> {
    const peer = await this.#options.join(network, getEndpointId(device));
    const mac = deriveContainerMac([address.split("/")[0] ?? ""]);
    // The access rules cover only IPv4. The file is missing if the kernel has no IPv6.
    const disableIpv6 = `/proc/sys/net/ipv6/conf/${peer}/disable_ipv6`;
    await this.#options.kernel.run("sh", "-c", '[ ! -e "$0" ] || echo 1 > "$0"', disableIpv6);
    const lines = [
      `link set ${peer} name ${device} address ${mac}`,
      `addr add ${address} dev ${device} noprefixroute`,
      `link set ${device} up`,
      ...subnets.map((subnet) => `route append ${subnet} dev ${device} table ${HOST_LINK_TABLE}`),
    ];
    await this.#options.kernel.runWithInput(lines, "ip", "-batch", "-");
    this.#configured.set(device, address);
  }

  /** Routes the connections of cluster IPs with outside backends through the host, and back. */
  async #routeExit({ device, network, address }: DesiredLink): Promise<void> {
    const { kernel } = this.#options;
    const [own, gateway] = [address, network.gateways[0]].map((cidr) => cidr?.split("/")[0]);
    const back = `route replace ${EXIT_ADDRESS} via ${gateway} dev ${device} onlink`;
    await kernel.runWithInput([back], "ip", "-batch", "-");
    const out = `route replace default via ${own}`;
    await kernel.runWithInput([out], "ip", "-n", OVERLAY_NAMESPACE, "-batch", "-");
  }

  async #remove(device: string): Promise<void> {
    this.#configured.delete(device);
    await this.#options.leave(getEndpointId(device));
    // `leave` does not delete the device if the agent is not tracking the device's bridge, so
    // delete it explicitly.
    await this.#options.kernel.run("ip", "link", "del", device).catch(ignoreCommandFailure);
  }
}

function getEndpointId(device: string): string {
  return HOST_ENDPOINT_PREFIX + device.slice(HOST_LINK_PREFIX.length);
}
