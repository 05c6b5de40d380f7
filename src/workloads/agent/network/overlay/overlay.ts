import type { DockerClient } from "../../../../lib/docker-client/index.ts";
import {
  type Logger,
  NamespaceNetwork,
  type Network,
  type RealPlatform,
  sleepUnlessAborted,
  startStandbyServer,
  stopStandbyServer,
} from "../../../../lib/platform/index.ts";
import { assert, crashOnBug } from "../../../../lib/util/assert.ts";
import { raceWithAbortSignal } from "../../../../lib/util/async/abort.ts";
import { Backoff } from "../../../../lib/util/async/backoff.ts";
import { KvorumError } from "../../../../lib/util/errors.ts";
import type { JsonObject } from "../../../../lib/util/json.ts";
import type { Scope } from "../../../../lib/util/scope.ts";
import type { ReadResponse } from "../../../../model/index.ts";
import {
  ENDPOINT_NETWORK,
  ENDPOINT_SUBNET,
  isEncryptedNetwork,
  isMultiHostNetwork,
  type KernelNetworkState,
  type MissingCapabilities,
  type NetworkRow,
  type NodeNetworks,
  OVERLAY_OPTIONS,
  type OverlaySignal,
  parseMtuOption,
  type TaskRow,
} from "../../../../model/workload/index.ts";
import { Reconciler } from "../host/index.ts";
import { NetworkPolicyEnforcer, type PolicySource } from "../policy/index.ts";
import { SelfCheck } from "../signals/index.ts";
import { OverlayDeviceManager } from "./devices.ts";
import { DisplacedContainerFinder } from "./displaced-containers.ts";
import {
  buildDockerNetworkSettings,
  type DockerNetworkSettings,
  decodeDockerNetworkListItem,
  type EngineNetwork,
} from "./engine-network.ts";
import {
  buildForwardingTables,
  deriveContainerMac,
  type ForwardingTable,
} from "./forwarding-table.ts";
import { HostLinkAccess } from "./host-access.ts";
import { HostVethManager } from "./host-veth.ts";
import { getNetworkNamespacePath, KernelNetworkClient } from "./kernel.ts";
import { readKernelNetworkState } from "./kernel-state.ts";
import { RETRY_MAX_MS, RETRY_MIN_MS } from "./limits.ts";
import { LingeringAddressTracker } from "./lingering-addresses.ts";
import { type ClusterAddressAllocator, ContainerAddressTracker } from "./local-addresses.ts";
import { OVERLAY_DRIVER, OVERLAY_NAMESPACE } from "./names.ts";
import { OverlayNetworkStore } from "./network-store.ts";
import { createIpamDriver } from "./plugin/ipam-driver.ts";
import { createNetworkDriver, type NetworkDriverBackend } from "./plugin/network-driver.ts";
import { buildPluginError, HANDSHAKE_HANDLERS, servePlugin } from "./plugin/server.ts";
import { ProbeSockets } from "./probe-sockets.ts";
import { OverlayProber } from "./prober.ts";
import type { LocalOverlayNetwork } from "./service-rules.ts";
import { type GatewayInterface, type OverlayInterface, SourceGuard } from "./source-guard.ts";
import { isWireGuardKey, WireGuardTunnel } from "./tunnel.ts";
import { IptablesVirtualIpBalancer } from "./virtual-ips.ts";

/** VXLAN encapsulation overhead in bytes, over IPv4 and IPv6 (RFC 7348). */
const VXLAN_OVERHEAD_BYTES = { 4: 50, 6: 70 };
/** The standard Ethernet MTU. */
const DEFAULT_MTU = 1500;
/** WireGuard encapsulation overhead in bytes, over IPv4 and IPv6. */
const TUNNEL_OVERHEAD_BYTES = { 4: 60, 6: 80 };

const FORWARDING_OFF = "forwarding is off";

const SOCKET_DIRECTORY = "/run/docker/plugins";
/**
 * Plugin responses that a standby server returns while the agent is down. Without a response,
 * Docker Engine retries each call for 15 s, which would delay stopping a container by 45 s.
 */
const OFFLINE_RESPONSES = {
  responses: Object.fromEntries(
    Object.entries(HANDSHAKE_HANDLERS).map(([name, get]) => [`/${name}`, JSON.stringify(get())]),
  ),
  fallback: JSON.stringify(buildPluginError("the Kvorum agent of this node is not running")),
};

export interface OverlayNetworkManagerOptions {
  readonly platform: Pick<RealPlatform, "files" | "processes" | "clock" | "jobs" | "random">;
  readonly logger: Logger;
  /** Directory in which the known networks are persisted. */
  readonly directory: string;
  /** Where the plugin listens, if the agent cannot write to Docker's plugin directory. */
  readonly socketDirectory?: string | undefined;
  /** This process's PID, as seen in its own PID namespace. */
  readonly processId: number;
  /** The agent's user, whose processes may use the node's links to overlay networks. */
  readonly userId: number;
}

/** The cluster operations that a node's overlay networks depend on. */
export interface OverlayClusterClient extends ClusterAddressAllocator {
  /** This node's advertised address. */
  readonly address: string;
  /**
   * Returns the networks of this node's tasks, blocking until their index exceeds `minIndex`.
   * Rejects if no server is reachable.
   */
  networks(minIndex: number, signal: AbortSignal): Promise<ReadResponse<NodeNetworks>>;
  /** Publishes this node's public tunnel key to the other nodes. */
  publish(tunnelKey: string): Promise<unknown>;
}

/**
 * Manages multi-host container networks as a Docker network plugin. The devices stay in the kernel
 * when the agent stops, so traffic is not interrupted.
 */
export class OverlayNetworkManager {
  /**
   * Opens sockets in the overlay network namespace. Containers connect to these sockets at their
   * network's gateway address, and are identified by their source address.
   */
  readonly network: Network = new NamespaceNetwork(getNetworkNamespacePath(OVERLAY_NAMESPACE));
  /** Path of the overlay network namespace file. */
  readonly namespace = getNetworkNamespacePath(OVERLAY_NAMESPACE);
  /** Virtual IPs. Each service has one on each of its networks. */
  readonly virtualAddresses: IptablesVirtualIpBalancer;
  /** The node's own addresses on overlay networks. */
  readonly hostLinks: HostVethManager;
  readonly #options: OverlayNetworkManagerOptions;
  readonly #kernel: KernelNetworkClient;
  readonly #devices: OverlayDeviceManager;
  readonly #tunnel: WireGuardTunnel;
  readonly #sourceGuard: SourceGuard;
  readonly #known: OverlayNetworkStore;
  /** Forwarding tables from the latest cluster update, by network ID. */
  #forwardingTables: ReadonlyMap<string, ForwardingTable> = new Map();
  readonly #lingering = new LingeringAddressTracker();
  /** The tables for the kernel, which also have the lingering addresses. */
  #kernelTables: ReadonlyMap<string, ForwardingTable> = new Map();
  #source: OverlayClusterClient | undefined;
  #latest: NodeNetworks | undefined;
  #forwardingCheck: SelfCheck | undefined;
  #prober: OverlayProber | undefined;
  #policies: NetworkPolicyEnforcer | undefined;
  readonly #addresses: ContainerAddressTracker;
  readonly #displaced = new DisplacedContainerFinder();
  readonly #deviceReconciler: Reconciler;
  readonly #tunnelReconciler: Reconciler;
  #onAttachable: (networks: readonly NetworkRow[]) => void = () => undefined;
  #onLeave: (networkId: string, address: string) => void = () => undefined;
  #port = 0;
  #address = "";
  #resolveFirstUpdate: () => void = () => undefined;
  /** Resolves after the first update from the cluster. */
  readonly #firstUpdate = new Promise<void>((resolve) => (this.#resolveFirstUpdate = resolve));

  private constructor(options: OverlayNetworkManagerOptions, known: OverlayNetworkStore) {
    this.#options = options;
    this.#known = known;
    this.#kernel = new KernelNetworkClient(options.platform.processes);
    const { logger, processId } = options;
    const { clock, jobs } = options.platform;
    // A VXLAN ID can be reused after its network is removed, so select the newest network with this
    // ID.
    const findNetwork = (vxlanId: number) =>
      known.all().findLast((network) => network.vxlanId === vxlanId);
    this.#devices = new OverlayDeviceManager({
      kernel: this.#kernel,
      clock,
      processId,
      findNetwork,
      encryptsAll: () => known.encryptsAll,
    });
    this.#tunnel = new WireGuardTunnel(this.#kernel, clock);
    this.#sourceGuard = new SourceGuard(this.#kernel, logger);
    this.#addresses = new ContainerAddressTracker({
      clock,
      cluster: () => this.#cluster(),
      getLatestNetworks: () => this.#latest,
    });
    this.#deviceReconciler = new Reconciler({
      clock,
      jobs,
      logger,
      subject: "overlay devices",
      reconcile: () => this.#reconcileDevices(),
    });
    this.#tunnelReconciler = new Reconciler({
      clock,
      jobs,
      logger,
      subject: "the tunnel of encrypted networks",
      reconcile: () => this.#tunnel.reconcile(),
    });
    this.virtualAddresses = new IptablesVirtualIpBalancer({
      kernel: this.#kernel,
      devices: this.#devices,
      clock: options.platform.clock,
      logger: options.logger,
      jobs,
      startOffset: options.platform.random.int(1_000),
      networks: () => this.#localNetworks(),
    });
    this.hostLinks = new HostVethManager({
      jobs,
      clock,
      logger,
      kernel: this.#kernel,
      access: new HostLinkAccess(options.platform.processes, options.userId),
      cluster: () => this.#cluster(),
      getLatestNetworks: () => this.#latest,
      describe: (row) => this.#describe(row),
      join: async (network, endpointId) => (await this.#join(network, endpointId)).device,
      leave: (endpointId) => this.#leave(endpointId),
    });
  }

  /**
   * Adopts existing devices and rules, and starts serving Docker plugin requests. Rejects if this
   * process cannot create overlay networks. A failure to repair an existing device or rule is only
   * logged.
   */
  static async open(
    scope: Scope,
    options: OverlayNetworkManagerOptions,
  ): Promise<OverlayNetworkManager> {
    const { files } = options.platform;
    const overlay = new OverlayNetworkManager(
      options,
      await OverlayNetworkStore.read(files, options.directory, options.logger),
    );
    await overlay.#kernel.probe();
    await overlay.#kernel.ensureNamespace(OVERLAY_NAMESPACE);
    scope.use(await overlay.#kernel.pinNamespace(OVERLAY_NAMESPACE, options.processId));
    for (const part of [
      overlay.virtualAddresses,
      overlay.#deviceReconciler,
      overlay.#tunnelReconciler,
      overlay.hostLinks,
    ])
      scope.use(part);
    await files.makeDirectory(options.socketDirectory ?? SOCKET_DIRECTORY);
    const calls = {
      ...HANDSHAKE_HANDLERS,
      ...createNetworkDriver({
        created: (id, network) => overlay.#known.add(id, network),
        deleted: (id) => overlay.#known.remove(id),
        joins: (networkId, endpointId, addresses) =>
          overlay.#joinContainer(overlay.#known.get(networkId), endpointId, addresses),
        leaves: (endpointId) => overlay.#leave(endpointId),
      }),
      ...createIpamDriver(overlay.#addresses),
    };
    const path = `${options.socketDirectory ?? SOCKET_DIRECTORY}/${OVERLAY_DRIVER}.sock`;
    await stopStandbyServer(path);
    const server = await servePlugin(path, calls, options.logger);
    scope.defer(() => {
      if (overlay.#known.all().length > 0) startStandbyServer({ path, ...OFFLINE_RESPONSES });
    });
    scope.use(server);
    // Reconcile only after binding the plugin socket, which guarantees that no other agent on this
    // host manages the devices.
    await Promise.all([overlay.#deviceReconciler.request(), overlay.#tunnelReconciler.request()]);
    await overlay.virtualAddresses.renew();
    return overlay;
  }

  /** Keeps the networks in sync with the cluster until the scope closes. */
  follow(scope: Scope, source: OverlayClusterClient): void {
    this.#address = source.address;
    this.#source = source;
    scope.spawn("overlay networks", (signal) => this.#watch(source, signal));
    const prober = new OverlayProber({
      clock: this.#options.platform.clock,
      jobs: this.#options.platform.jobs,
      nodeId: source.nodeId,
      getLatestNetworks: () => this.#latest,
      getMtu: (vxlanId) => this.#devices.getProbedMtu(vxlanId),
    });
    this.#prober = prober;
    const sockets = new ProbeSockets(this.#version, (probe) => prober.receive(probe));
    scope.spawn("overlay probes", (signal) => prober.run(sockets, signal));
    const check = new SelfCheck(this.#options.platform, "forwarding check");
    this.#forwardingCheck = check;
    scope.spawn("forwarding check", (signal) => check.run(() => this.#checkForwarding(), signal));
  }

  getSignal(): OverlaySignal | undefined {
    const signal = this.#prober?.getSignal();
    if (this.#forwardingCheck?.error !== FORWARDING_OFF) return signal;
    return { isSending: false, losses: [], ...signal, isForwardingOff: true };
  }

  listNeighbors(): ReturnType<OverlayProber["listNearestNodes"]> {
    return this.#prober?.listNearestNodes() ?? [];
  }

  /** Asks the kernel, because a probe of this path would have to be sent from a user's container. */
  async #checkForwarding(): Promise<string | undefined> {
    if (this.#devices.networks.every(({ internal }) => internal)) return undefined;
    const setting = await this.#options.platform.files.read("/proc/sys/net/ipv4/ip_forward");
    return setting?.toString().trim() === "0" ? FORWARDING_OFF : undefined;
  }

  /** Enforces the cluster's network policies until the scope closes. */
  enforcePolicies(scope: Scope, source: PolicySource): void {
    const { platform, logger } = this.#options;
    const endpoints = {
      listNetworks: () => this.#devices.networks.flatMap(({ id }) => this.#known.listEngineIds(id)),
      isAttached: (endpointId: string) => this.#devices.isAttached(endpointId),
    };
    const filtersBridges = (): boolean => this.virtualAddresses.path === "kernel";
    this.#policies = new NetworkPolicyEnforcer(
      scope,
      { ...platform, logger, namespace: OVERLAY_NAMESPACE, endpoints, filtersBridges },
      source,
    );
    this.#syncPolicies();
    scope.spawn("overlay containers", (signal) => this.#adoptContainers(source.engine, signal));
  }

  /**
   * Resolves once a pod's network policies apply, so that its containers may start. Rejects with
   * code `unavailable` if they cannot be enforced now.
   */
  async admitPod(task: TaskRow): Promise<void> {
    assert(this.#policies !== undefined, "policies are enforced before tasks start");
    await this.#policies.admit(task);
  }

  /** Reads the pods' gateway addresses in the background, and passes them to the router. */
  locatePods(): void {
    this.#policies?.locatePods();
  }

  /** Whether any container on this node is attached to an overlay network. */
  get hasContainers(): boolean {
    return this.#localNetworks().length > 0;
  }

  /**
   * Returns the settings for creating a network in Docker Engine. Rejects with code `unavailable`
   * if the network is encrypted and WireGuard is missing.
   */
  async getEngineSettings(network: NetworkRow): Promise<DockerNetworkSettings> {
    await this.#firstUpdate;
    const encrypted = isEncryptedNetwork(network);
    if (encrypted) await this.#tunnel.check();
    const option = parseMtuOption(network.spec.Options);
    // Earlier versions accepted an invalid MTU option. Log a warning instead of failing, so that
    // existing networks keep working.
    if (option === "invalid")
      this.#options.logger.warn(`Ignoring an invalid ${OVERLAY_OPTIONS.mtu}`, {
        network: network.spec.Name,
      });
    const mtu =
      (typeof option === "number" ? option : await this.#mtu()) -
      VXLAN_OVERHEAD_BYTES[this.#version] -
      (encrypted ? TUNNEL_OVERHEAD_BYTES[this.#version] : 0);
    return buildDockerNetworkSettings(network, {
      port: this.#port,
      mtu,
      local: this.#version === 6 ? this.#address : "",
    });
  }

  /** Returns the capabilities that this node lacks for encryption and policies, if any. */
  async missingCapabilities(): Promise<MissingCapabilities> {
    const reason = "Network policies need iptables and the kernel module br_netfilter";
    const missing = this.virtualAddresses.path === "kernel" ? {} : { "network-policy": { reason } };
    try {
      await this.#tunnel.check();
      return missing;
    } catch (error) {
      if (!(error instanceof KvorumError)) throw error;
      return { ...missing, "encrypted-overlay": { reason: error.message } };
    }
  }

  /**
   * Returns a network's state in the kernel, or `undefined` if no local container is attached to
   * it.
   */
  async readProgrammedNetwork(networkId: string): Promise<KernelNetworkState | undefined> {
    const network = this.#devices.networks.find(({ id }) => id === networkId);
    return (
      network &&
      readKernelNetworkState(this.#kernel, network.vxlanId, {
        balances: this.virtualAddresses.path === "kernel",
      })
    );
  }

  /** Recovers networks from the engine's `GET /networks`, in case the saved ones were lost. */
  async adopt(listed: readonly JsonObject[]): Promise<void> {
    let recovered = false;
    for (const entry of listed) {
      const engineId = String(entry["Id"]);
      const network = this.#known.has(engineId) ? undefined : decodeDockerNetworkListItem(entry);
      if (network === undefined) continue;
      await this.#known.add(engineId, network);
      recovered = true;
    }
    if (recovered) await this.#deviceReconciler.request();
  }

  /**
   * Registers the address (without prefix length) of a task container that is about to be created.
   * If `isConfined` is true, the container cannot send from other addresses on that network.
   */
  expect(networkId: string, address: string, isConfined: boolean): void {
    this.#addresses.expect(networkId, address, isConfined);
  }

  /**
   * Limits a running container to its own addresses. This repeats the work of `expect`, which is
   * forgotten if the agent restarts before the container starts. Resolves with the first failure.
   */
  async confine(
    overlays: readonly OverlayInterface[],
    gateway: GatewayInterface | undefined,
  ): Promise<KvorumError | undefined> {
    const [first] = overlays;
    const vxlanPort = this.#devices.networks[0]?.port ?? this.#port;
    const guard = this.#sourceGuard;
    const failures: (KvorumError | undefined)[] = [];
    if (first !== undefined && gateway !== undefined)
      failures.push(await guard.confineGatewayPort(first.endpointId, gateway, vxlanPort));
    for (const own of overlays) failures.push(await guard.confineOverlayPort(own));
    return failures.find((failure) => failure !== undefined);
  }

  /**
   * Releases the addresses of local containers that exited while the agent was down. `addresses`
   * lists those of the remaining containers, without prefix lengths.
   */
  keepAddresses(networkId: string, addresses: ReadonlySet<string>): Promise<void> {
    return this.#addresses.keepOnly(networkId, addresses);
  }

  /**
   * Sets the single listener that receives the attachable networks on every cluster update. The
   * engine needs these networks for standalone containers.
   */
  onAttachable(listener: (networks: readonly NetworkRow[]) => void): void {
    this.#onAttachable = listener;
    if (this.#latest !== undefined) listener(this.#latest.attachable);
  }

  /**
   * Makes the attachable networks unavailable to standalone containers. Called when the node leaves
   * its cluster.
   */
  withdrawAttachable(): void {
    this.#onAttachable([]);
    this.#onAttachable = () => undefined;
  }

  /** Sets the single listener for containers that leave a network. */
  onLeave(listener: (networkId: string, address: string) => void): void {
    this.#onLeave = listener;
  }

  get #version(): 4 | 6 {
    return this.#address.includes(":") ? 6 : 4;
  }

  /** Returns the MTU of the underlay network between nodes. */
  async #mtu(): Promise<number> {
    return (await this.#kernel.getMtu(this.#address)) ?? DEFAULT_MTU;
  }

  async #openTunnel(): Promise<void> {
    // The tunnel uses the port right after the unencrypted VXLAN port.
    await this.#tunnel.open({
      address: this.#address,
      port: this.#port + 1,
      mtu: (await this.#mtu()) - TUNNEL_OVERHEAD_BYTES[this.#version],
    });
  }

  async #reconcileDevices(): Promise<boolean> {
    const before = this.#devices.networks;
    const changed = await this.#devices.reconcile();
    const after = this.#devices.networks;
    if (after.length !== before.length || after.some((network) => !before.includes(network))) {
      await this.#updateForwardingTables();
      await this.virtualAddresses.renew();
    } else if (this.#lingering.hasEntries) await this.#updateForwardingTables();
    return changed;
  }

  async #updateForwardingTables(): Promise<void> {
    if (this.#latest === undefined || this.#source === undefined) return;
    const now = this.#options.platform.clock.now();
    this.#kernelTables = this.#lingering.extend(
      this.#forwardingTables,
      this.#latest,
      this.#source.nodeId,
      now,
    );
    for (const { id, vxlanId } of this.#devices.networks) {
      const forwarding = this.#kernelTables.get(id);
      if (forwarding !== undefined) await this.#devices.setForwardingTable(vxlanId, forwarding);
    }
  }

  /** Learns the addresses of a previous run's containers, as soon as the engine responds. */
  async #adoptContainers(engine: DockerClient, signal: AbortSignal): Promise<void> {
    const backoff = new Backoff(RETRY_MIN_MS, RETRY_MAX_MS);
    while (!signal.aborted) {
      try {
        for (const { id } of this.#devices.networks)
          for (const engineId of this.#known.listEngineIds(id))
            await raceWithAbortSignal(this.#displaced.adopt(engine, engineId, id), signal);
        return await this.#disconnectDisplaced();
      } catch (error) {
        crashOnBug(error);
        await sleepUnlessAborted(this.#options.platform.clock, backoff.nextMs(), signal);
      }
    }
  }

  /** Keeps a container from answering for an address that now belongs to another node's task. */
  async #disconnectDisplaced(): Promise<void> {
    if (this.#latest === undefined || this.#source === undefined) return;
    const isRemote = (networkId: string, address: string): boolean =>
      this.#forwardingTables.get(networkId)?.has(address) === true;
    await this.#devices.setDisconnected(
      this.#displaced.find(this.#latest, this.#source.nodeId, isRemote),
    );
  }

  async #watch(source: OverlayClusterClient, signal: AbortSignal): Promise<void> {
    const { platform, logger } = this.#options;
    const job = platform.jobs.add({ name: "overlay membership", isBlocking: true, signal });
    let index = 0;
    const backoff = new Backoff(RETRY_MIN_MS, RETRY_MAX_MS);
    while (!signal.aborted) {
      try {
        await job.run(async () => {
          const { value, meta } = await source.networks(index, signal);
          if (signal.aborted) return;
          await this.#applyUpdate(value, source);
          index = meta.index < index ? 0 : meta.index;
        });
        backoff.reset();
      } catch (error) {
        if (signal.aborted) return;
        logger.debug("Failed to fetch overlay network members; retrying", { error });
        await sleepUnlessAborted(platform.clock, backoff.nextMs(), signal);
      }
    }
  }

  async #applyUpdate(latest: NodeNetworks, source: OverlayClusterClient): Promise<void> {
    this.#latest = latest;
    this.#port = latest.dataPathPort;
    this.#forwardingTables = buildForwardingTables(latest, source.nodeId);
    await this.#setEncryptsAll(latest.encryptsAll);
    await this.#disconnectDisplaced();
    await this.#updateForwardingTables();
    this.#resolveFirstUpdate();
    this.#onAttachable(latest.attachable);
    this.#syncPolicies();
    // Do not await the reconciliation, because it may block until a server is reachable. It handles
    // its own errors.
    void this.hostLinks.renew();
    await this.#addresses.flushReleases();
    await this.#syncTunnel(latest, source);
  }

  /**
   * Moves the networks into or out of the tunnel. They keep their MTU, which running containers
   * cannot change, and path MTU discovery makes room for the tunnel's headers.
   */
  async #setEncryptsAll(encryptsAll: boolean | undefined): Promise<void> {
    if (encryptsAll === undefined || encryptsAll === this.#known.encryptsAll) return;
    await Promise.all([this.#known.setEncryptsAll(encryptsAll), this.#deviceReconciler.request()]);
  }

  #syncPolicies(): void {
    const usesPodNetwork = this.#latest?.networks.some(
      ({ network }) => network.spec.Name === ENDPOINT_NETWORK,
    );
    if (usesPodNetwork === true) this.#policies?.watch();
    else if (usesPodNetwork === false) this.#policies?.removeLeftovers();
  }

  /** Keeps the tunnel open and its peers current for as long as a local task needs it. */
  async #syncTunnel(
    { networks, nodes }: NodeNetworks,
    { nodeId, publish }: OverlayClusterClient,
  ): Promise<void> {
    const encrypted = networks.filter(
      ({ network }) =>
        isEncryptedNetwork(network) || (this.#known.encryptsAll && isMultiHostNetwork(network)),
    );
    if (encrypted.length === 0) return this.#tunnel.close();
    try {
      await this.#openTunnel();
    } catch (error) {
      if (!(error instanceof KvorumError)) throw error;
      return; // the task that needs the tunnel reports the error
    }
    const others = new Set(
      encrypted.flatMap(({ members }) => Object.keys(members)).filter((id) => id !== nodeId),
    );
    const peers = [...others].sort().flatMap((id) => {
      const { address = "", tunnelKey = "" } = nodes[id] ?? {};
      return address === "" || !isWireGuardKey(tunnelKey) ? [] : [{ address, key: tunnelKey }];
    });
    await this.#tunnel.setPeers(peers);
    if (nodes[nodeId]?.tunnelKey !== this.#tunnel.publicKey) await publish(this.#tunnel.publicKey);
  }

  #cluster(): OverlayClusterClient {
    if (this.#source === undefined)
      throw new KvorumError("unavailable", "this node is not currently part of a cluster");
    return this.#source;
  }

  async #join(
    network: EngineNetwork,
    endpointId: string,
  ): Promise<{ readonly device: string; readonly subnets: readonly string[] }> {
    // The tunnel's port is unknown before the first update. A previous run's tunnel still works.
    const usesTunnel = network.encrypted || this.#known.encryptsAll === true;
    if (usesTunnel && this.#latest !== undefined) await this.#openTunnel();
    const device = await this.#devices.attach(
      network,
      endpointId,
      this.#kernelTables.get(network.id),
    );
    // the cluster may have changed while the devices were being created
    await this.#updateForwardingTables();
    await this.virtualAddresses.renew();
    const { subnets, routes = [] } = network;
    return { device, subnets: [...(subnets.length > 1 ? subnets : []), ...routes] };
  }

  async #joinContainer(
    network: EngineNetwork,
    endpointId: string,
    addresses: readonly string[],
  ): ReturnType<NetworkDriverBackend["joins"]> {
    const joined = await this.#join(network, endpointId);
    const [address = ""] = addresses;
    this.#displaced.add(endpointId, network.id, address);
    const isPodNetwork = network.routes?.includes(ENDPOINT_SUBNET) === true;
    if (this.#addresses.isConfined(network.id, address)) {
      const mac = deriveContainerMac(addresses);
      const failure = await this.#sourceGuard.confineOverlayPort({ endpointId, mac, addresses });
      // Pods of all tenants share this network, and its policies trust their addresses.
      if (isPodNetwork && failure !== undefined) throw failure;
    }
    // A container on an internal network gets no gateway address.
    if (isPodNetwork && !network.internal) await this.#policies?.join(endpointId, address);
    return joined;
  }

  async #leave(endpointId: string): Promise<void> {
    const left = this.#displaced.remove(endpointId);
    if (left !== undefined) this.#onLeave(left.networkId, left.address);
    await this.#devices.detach(endpointId);
    await this.#policies?.leave();
    await this.virtualAddresses.renew();
  }

  /** Returns a network's settings, whether or not Docker Engine has created it on this node. */
  async #describe(row: NetworkRow): Promise<EngineNetwork> {
    const network =
      this.#known.all().find(({ id }) => id === row.id) ??
      decodeDockerNetworkListItem({
        ...(await this.getEngineSettings(row)),
        Internal: row.spec.Internal,
      });
    assert(network !== undefined, "the network settings must specify the overlay driver");
    return network;
  }

  #localNetworks(): readonly LocalOverlayNetwork[] {
    return this.#devices.networks.flatMap(({ id, vxlanId, gateways }) => {
      const own = gateways.filter((one) => !one.includes(":"));
      return own.length === 0 ? [] : [{ id, vxlanId, gateways: own }];
    });
  }
}
