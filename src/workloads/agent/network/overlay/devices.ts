import type { Clock } from "../../../../lib/platform/index.ts";
import { SerialQueue } from "../../../../lib/util/async/serial-queue.ts";
import { KvorumError } from "../../../../lib/util/errors.ts";
import {
  buildBridgePortCommands,
  getBridgeVirtualIps,
  planNetworkDeviceChanges,
} from "./device-plan.ts";
import type { EngineNetwork } from "./engine-network.ts";
import { type ForwardingTable, planForwardingChanges } from "./forwarding-table.ts";
import type { KernelNetworkClient, NetworkLink } from "./kernel.ts";
import { MAX_QUEUED_DEVICE_CHANGES, VETH_ATTACH_GRACE_MS } from "./limits.ts";
import {
  deriveBridgeMacAddress,
  getBridgeName,
  getBridgePortName,
  getContainerVethName,
  getVethPeerName,
  getVxlanName,
  isBridgePort,
  OVERLAY_NAMESPACE,
  parseVxlanId,
  TUNNEL_NAMESPACE,
} from "./names.ts";

export interface OverlayDeviceManagerOptions {
  readonly kernel: KernelNetworkClient;
  readonly clock: Clock;
  /**
   * The agent's process ID. The container end of each veth pair is initially placed in the network
   * namespace of this process.
   */
  readonly processId: number;
  /**
   * Finds a network by VXLAN ID. Used to adopt devices that a previous run of the agent created.
   */
  findNetwork(vxlanId: number): EngineNetwork | undefined;
  /** Reports whether the cluster encrypts all networks, or returns `undefined` if unknown. */
  encryptsAll(): boolean | undefined;
}

/** The desired state of a network that has containers on this node. */
interface LocalNetwork {
  /**
   * The network's settings. `undefined` for devices left by a previous run whose network is not
   * known yet; such devices are not modified.
   */
  network: EngineNetwork | undefined;
  readonly mac: string;
  forwarding: ForwardingTable;
  ports: Set<string>;
  services: ReadonlySet<string>;
}

const EMPTY_FORWARDING_TABLE: ForwardingTable = new Map();
/** The alias of a VXLAN device that uses the tunnel only because of the cluster's setting. */
const TUNNEL_ALIAS = "tunnel";

/**
 * Manages a bridge and a VXLAN device for each network with containers on this node, and a veth
 * pair for each container. The devices outlive the agent. Changes are applied incrementally;
 * `reconcile` compares the result with the kernel.
 */
export class OverlayDeviceManager {
  readonly #options: OverlayDeviceManagerOptions;
  readonly #kernel: KernelNetworkClient;
  readonly #networks = new Map<number, LocalNetwork>();
  /**
   * Creation times of recent veth pairs. Docker Engine may not have moved these devices into their
   * containers yet.
   */
  readonly #joining = new Map<string, number>();
  /** The bridge ports that are kept down. */
  #disconnected: ReadonlySet<string> = new Set();
  /** Whether the last reconciliation found no containers, and none was attached since. */
  #isUnused = false;
  readonly #queue = new SerialQueue(MAX_QUEUED_DEVICE_CHANGES);

  constructor(options: OverlayDeviceManagerOptions) {
    this.#options = options;
    this.#kernel = options.kernel;
  }

  /** The known networks that have a container on this node. */
  get networks(): readonly EngineNetwork[] {
    return [...this.#networks.values()].flatMap(({ network }) => network ?? []);
  }

  /** Returns a network's MTU, if it has a bridge with the address that probes are sent to. */
  getProbedMtu(vxlanId: number): number | undefined {
    const local = this.#networks.get(vxlanId);
    return local?.mac === deriveBridgeMacAddress(vxlanId) ? local.network?.mtu : undefined;
  }

  /** Reports whether a container's veth pair exists. */
  isAttached(endpointId: string): boolean {
    const port = getBridgePortName(endpointId);
    return [...this.#networks.values()].some(({ ports }) => ports.has(port));
  }

  /**
   * Adopts devices that are in use, repairs them, and deletes those that no container uses.
   * Resolves with whether anything had to change.
   */
  reconcile(): Promise<boolean> {
    // Reading the kernel's state starts a process, which a node without devices can avoid.
    return this.#queue.run(async () => !this.#isUnused && this.#reconcile());
  }

  /**
   * Creates a container's veth pair, and the network's devices if it is the first container.
   * Returns the name of the end that the engine moves into the container.
   */
  attach(
    network: EngineNetwork,
    endpointId: string,
    forwarding: ForwardingTable | undefined,
  ): Promise<string> {
    return this.#queue.run(async () => {
      try {
        await this.#attach(network, endpointId, forwarding);
      } catch (error) {
        if (!(error instanceof KvorumError)) throw error;
        // The kernel's network state may have changed since the last reconciliation. Reconcile and
        // retry once.
        await this.#reconcile();
        await this.#attach(network, endpointId, forwarding);
      }
      return getContainerVethName(endpointId);
    });
  }

  /**
   * Deletes a container's veth pair. If no other local container uses the network, also deletes the
   * network's devices.
   */
  detach(endpointId: string): Promise<void> {
    return this.#queue.run(async () => {
      const port = getBridgePortName(endpointId);
      this.#joining.delete(port);
      for (const [vxlanId, { ports }] of this.#networks) {
        if (!ports.delete(port)) continue;
        const unused =
          ports.size === 0 ? [port, getVxlanName(vxlanId), getBridgeName(vxlanId)] : [port];
        if (ports.size === 0) this.#networks.delete(vxlanId);
        await this.#delete(unused);
      }
    });
  }

  /**
   * Sets the forwarding entries for a network's remote containers. Does nothing if the network has
   * no container on this node.
   */
  setForwardingTable(vxlanId: number, forwarding: ForwardingTable): Promise<void> {
    return this.#queue.run(async () => {
      const local = this.#networks.get(vxlanId);
      if (local !== undefined) await this.#setForwardingTable(vxlanId, local, forwarding);
    });
  }

  /** Cuts these containers off from their network, and reconnects all others. */
  setDisconnected(endpointIds: readonly string[]): Promise<void> {
    return this.#queue.run(async () => {
      const before = this.#disconnected;
      const after = new Set(endpointIds.map(getBridgePortName));
      this.#disconnected = after;
      await this.#kernel.runBatchIgnoringErrors("ip", [
        ...[...before].filter((port) => !after.has(port)).map((port) => `link set ${port} up`),
        ...[...after].filter((port) => !before.has(port)).map((port) => `link set ${port} down`),
      ]);
    });
  }

  /** Sets the virtual addresses for which a network's bridge answers ARP requests. */
  setServices(vxlanId: number, services: ReadonlySet<string>): Promise<void> {
    return this.#queue.run(async () => {
      const local = this.#networks.get(vxlanId);
      if (local === undefined) return;
      const device = `dev ${getBridgeName(vxlanId)}`;
      const gone = [...local.services].filter((address) => !services.has(address));
      const added = [...services].filter((address) => !local.services.has(address));
      local.services = services;
      await this.#kernel.runBatchIgnoringErrors("ip", [
        ...gone.map((one) => `addr del ${one}/32 ${device}`),
        ...added.map((one) => `addr replace ${one}/32 ${device}`),
      ]);
    });
  }

  async #attach(
    network: EngineNetwork,
    endpointId: string,
    forwarding: ForwardingTable | undefined,
  ): Promise<void> {
    this.#isUnused = false;
    const { vxlanId, mtu } = network;
    const existing = this.#networks.get(vxlanId);
    const local: LocalNetwork = existing ?? {
      network,
      mac: deriveBridgeMacAddress(vxlanId),
      forwarding: EMPTY_FORWARDING_TABLE,
      ports: new Set(),
      services: new Set(),
    };
    if (existing === undefined) await this.#converge({ ...local, network }, new Map());
    local.network = network;
    if (forwarding !== undefined) await this.#setForwardingTable(vxlanId, local, forwarding);
    const port = getBridgePortName(endpointId);
    const bridge = getBridgeName(vxlanId);
    const peer = `peer name ${getContainerVethName(endpointId)} mtu ${mtu} netns ${this.#options.processId}`;
    await this.#kernel.runBatch("ip", [
      `link add ${port} mtu ${mtu} master ${bridge} type veth ${peer}`,
      ...buildBridgePortCommands(port, bridge),
    ]);
    local.ports.add(port);
    this.#joining.set(port, this.#options.clock.now());
    this.#networks.set(vxlanId, local);
  }

  async #reconcile(): Promise<boolean> {
    let all = await this.#kernel.links(OVERLAY_NAMESPACE);
    if (all.length === 0) {
      await this.#kernel.ensureNamespace(OVERLAY_NAMESPACE);
      all = await this.#kernel.links(OVERLAY_NAMESPACE);
    }
    const links = new Map(all.map((link) => [link.name, link]));
    const ports = await this.#portsInUse(all);
    const unused = all.filter((link) => isLeftover(link, ports)).map(({ name }) => name);
    await this.#delete(unused);
    for (const name of unused) links.delete(name);
    for (const vxlanId of this.#networks.keys())
      if (!ports.has(vxlanId)) this.#networks.delete(vxlanId);

    const entries =
      ports.size === 0 ? new Map<string, ForwardingTable>() : await this.#kernel.reach();
    let changed = unused.length > 0;
    const errors: unknown[] = [];
    for (const [vxlanId, inUse] of ports) {
      // One network that cannot be repaired must not hold up the others.
      try {
        const forwarding = entries.get(getVxlanName(vxlanId)) ?? EMPTY_FORWARDING_TABLE;
        const local =
          this.#networks.get(vxlanId) ??
          (await this.#adopt(vxlanId, links.get(getBridgeName(vxlanId)), forwarding));
        local.ports = inUse;
        local.network ??= this.#options.findNetwork(vxlanId);
        const vxlan = getVxlanName(vxlanId);
        if (this.#usesWrongPath(local.network, links.get(vxlan))) {
          await this.#kernel.runBatch("ip", [`link del ${vxlan}`]);
          links.delete(vxlan);
        }
        if (
          local.network !== undefined &&
          (await this.#converge({ ...local, network: local.network }, links))
        )
          changed = true;
        const present = links.has(vxlan) ? forwarding : EMPTY_FORWARDING_TABLE;
        if (await this.#writeForwardingTable(vxlanId, present, local.forwarding)) changed = true;
      } catch (error) {
        errors.push(error);
      }
    }
    if (errors.length > 0) throw errors[0];
    this.#isUnused = ports.size === 0;
    return changed;
  }

  /** Reports whether a VXLAN device was created before the encryption setting changed. */
  #usesWrongPath(network: EngineNetwork | undefined, vxlan: NetworkLink | undefined): boolean {
    const encryptsAll = this.#options.encryptsAll();
    if (network === undefined || vxlan === undefined || encryptsAll === undefined) return false;
    return !network.encrypted && encryptsAll !== (vxlan.alias === TUNNEL_ALIAS);
  }

  /** Returns the bridge ports that are connected to a container, by VXLAN ID. */
  async #portsInUse(links: readonly NetworkLink[]): Promise<ReadonlyMap<number, Set<string>>> {
    const now = this.#options.clock.now();
    for (const [port, createdAt] of this.#joining)
      if (now - createdAt > VETH_ATTACH_GRACE_MS) this.#joining.delete(port);
    const ports = links.filter(({ name }) => isBridgePort(name));
    // When a container stops, Docker Engine moves the container's end of the veth pair back to the
    // host. A pair with an end on the host is therefore unused, unless it was just created.
    const onHost = ports.length === 0 ? new Set<string>() : await this.#kernel.hostVeths();
    const inUse = new Map<number, Set<string>>();
    for (const { name, alias, master } of ports) {
      const vxlanId = parseVxlanId(alias) ?? parseVxlanId(master);
      if (vxlanId === undefined || (onHost.has(getVethPeerName(name)) && !this.#joining.has(name)))
        continue;
      inUse.set(vxlanId, (inUse.get(vxlanId) ?? new Set<string>()).add(name));
    }
    return inUse;
  }

  /**
   * Adopts the kernel's current state as the desired state until the next update from the cluster.
   */
  async #adopt(
    vxlanId: number,
    bridge: NetworkLink | undefined,
    forwarding: ForwardingTable,
  ): Promise<LocalNetwork> {
    // Older versions did not set the bridge's MAC address. Pin it to its current value, which
    // containers have cached.
    if (bridge !== undefined)
      await this.#kernel.runBatch("ip", [`link set ${bridge.name} address ${bridge.mac}`]);
    const local: LocalNetwork = {
      network: undefined,
      mac: bridge?.mac ?? deriveBridgeMacAddress(vxlanId),
      forwarding: new Map([...forwarding].filter(([, { node }]) => node !== "")),
      ports: new Set(),
      services: new Set(getBridgeVirtualIps(bridge)),
    };
    this.#networks.set(vxlanId, local);
    return local;
  }

  async #converge(
    desired: LocalNetwork & { readonly network: EngineNetwork },
    links: ReadonlyMap<string, NetworkLink>,
  ): Promise<boolean> {
    if (!links.has(getVxlanName(desired.network.vxlanId))) await this.#createVxlan(desired.network);
    const ports = new Set([...desired.ports].filter((port) => !this.#disconnected.has(port)));
    const lines = planNetworkDeviceChanges({ ...desired, ports }, links);
    await this.#kernel.runBatch("ip", lines);
    return lines.length > 0;
  }

  async #createVxlan({ vxlanId, port, local, encrypted }: EngineNetwork): Promise<void> {
    // A VXLAN device sends its packets through the namespace in which it was created.
    const usesTunnel = encrypted || this.#options.encryptsAll() === true;
    if (usesTunnel) await this.#kernel.ensureNamespace(TUNNEL_NAMESPACE);
    const from = usesTunnel ? ["-n", TUNNEL_NAMESPACE] : [];
    const name = getVxlanName(vxlanId);
    const device = ["link", "add", name, "netns", OVERLAY_NAMESPACE, "type", "vxlan"];
    const options = ["id", String(vxlanId), "dstport", String(port)];
    if (local !== "") options.push("local", local);
    await this.#kernel.run("ip", ...from, ...device, ...options, "nolearning", "proxy");
    if (usesTunnel && !encrypted)
      await this.#kernel.runBatch("ip", [`link set ${name} alias ${TUNNEL_ALIAS}`]);
  }

  async #setForwardingTable(
    vxlanId: number,
    local: LocalNetwork,
    forwarding: ForwardingTable,
  ): Promise<void> {
    const before = local.forwarding;
    local.forwarding = forwarding;
    await this.#writeForwardingTable(vxlanId, before, forwarding);
  }

  async #writeForwardingTable(
    vxlanId: number,
    before: ForwardingTable,
    after: ForwardingTable,
  ): Promise<boolean> {
    const { bridge, ip } = planForwardingChanges(vxlanId, before, after);
    await Promise.all([
      this.#kernel.runBatchIgnoringErrors("bridge", bridge),
      this.#kernel.runBatchIgnoringErrors("ip", ip),
    ]);
    return bridge.length + ip.length > 0;
  }

  #delete(names: readonly string[]): Promise<void> {
    const lines = names.map((name) => `link del ${name}`);
    return this.#kernel.runBatchIgnoringErrors("ip", lines);
  }
}

/** Reports whether a device is named like an overlay device but is unused or of the wrong type. */
function isLeftover(
  { name, kind }: NetworkLink,
  ports: ReadonlyMap<number, ReadonlySet<string>>,
): boolean {
  if (isBridgePort(name)) return ![...ports.values()].some((inUse) => inUse.has(name));
  const vxlanId = parseVxlanId(name);
  if (vxlanId === undefined) return false;
  return !ports.has(vxlanId) || kind !== (name === getBridgeName(vxlanId) ? "bridge" : "vxlan");
}
