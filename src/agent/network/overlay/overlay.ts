import { type Logger, leaveStandIn, NamespaceNetwork, type Network, pause, type RealPlatform, relieveStandIn } from "../../../lib/platform/index.ts";
import { KvorumError, messageOf } from "../../../lib/util/errors.ts";
import type { JsonObject } from "../../../lib/util/json.ts";
import type { Scope } from "../../../lib/util/scope.ts";
import {
  isEncryptedNetwork,
  type MissingCapabilities,
  type NetworkRow,
  type NodeNetworks,
  OVERLAY_OPTIONS,
  type ProgrammedNetwork,
  parseMtuOption,
  type Read,
} from "../../../model/index.ts";
import { Reconciler } from "../host/index.ts";
import { Devices } from "./devices.ts";
import { decodeListedNetwork, type EngineNetwork, type EngineSettings, settingsOf } from "./engine-network.ts";
import { Kernel, namespacePath } from "./kernel.ts";
import { KnownNetworks } from "./known-networks.ts";
import { RETRY_MAX_MS, RETRY_MIN_MS, TUNNEL_BYTES, USUAL_MTU, VXLAN_BYTES } from "./limits.ts";
import { DRIVER, NAMESPACE } from "./names.ts";
import { type AddressCluster, OwnAddresses } from "./own-addresses.ts";
import { addressDriver } from "./plugin/address-driver.ts";
import { networkDriver } from "./plugin/network-driver.ts";
import { refusalOf, servePlugin } from "./plugin/server.ts";
import { programmedNetwork } from "./programmed.ts";
import { type Reach, reachOf } from "./reach.ts";
import type { NetworkHere } from "./service-rules.ts";
import { isTunnelKey, Tunnel } from "./tunnel.ts";
import { VirtualAddresses } from "./virtual-addresses.ts";

const SOCKET_FOLDER = "/run/docker/plugins";
const ACTIVATED = { Implements: ["NetworkDriver", "IpamDriver"] };
/** The engine tries each call to a plugin for 15 s when nobody answers, and stops a container in three of them. After a refusal it goes on at once. */
const WHILE_AWAY = {
  answers: { "/Plugin.Activate": JSON.stringify(ACTIVATED) },
  otherwise: JSON.stringify(refusalOf("the Kvorum agent of this node is not running")),
};

export interface OverlayOptions {
  readonly platform: Pick<RealPlatform, "files" | "processes" | "clock" | "random">;
  readonly logger: Logger;
  /** Where it keeps what it knows of the engine's networks. */
  readonly folder: string;
  /** Where the plugin listens, if the agent cannot write to Docker's plugin directory. */
  readonly socketFolder?: string | undefined;
  /** Of this process, as its own system sees it. */
  readonly processId: number;
}

/** The cluster, as the networks of a node need it. */
export interface OverlaySource extends AddressCluster {
  /** Address of this node for others. */
  readonly address: string;
  /** The networks of the node's tasks, as soon as their index is above `minIndex`. Rejects when no server can be asked. */
  networks(minIndex: number, signal: AbortSignal): Promise<Read<NodeNetworks>>;
  /** Tells the others the public key of this node. */
  publish(tunnelKey: string): Promise<unknown>;
}

/**
 * The networks that containers of several nodes share. The engine asks for them as it asks any plugin. What has been built stays in the kernel when the agent
 * stops, so packets flow on.
 */
export class Overlay {
  /** Where containers on these networks reach this node: at the gateway of each. The sender's address tells which container it is. */
  readonly network: Network = new NamespaceNetwork(namespacePath(NAMESPACE));
  /** Each service has one on each of its networks. */
  readonly virtualAddresses: VirtualAddresses;
  readonly #with: OverlayOptions;
  readonly #kernel: Kernel;
  readonly #devices: Devices;
  readonly #tunnel: Tunnel;
  readonly #known: KnownNetworks;
  /** What the cluster said last. */
  #reach: ReadonlyMap<string, Reach> = new Map();
  #source: OverlaySource | undefined;
  #said: NodeNetworks | undefined;
  readonly #addresses: OwnAddresses;
  readonly #deviceReconciler: Reconciler;
  readonly #tunnelReconciler: Reconciler;
  #onAttachable: (networks: readonly NetworkRow[]) => void = () => undefined;
  #port = 0;
  #address = "";
  #heardFirst: () => void = () => undefined;
  /** Resolves when the cluster has said something. */
  readonly #heard = new Promise<void>((resolve) => (this.#heardFirst = resolve));

  private constructor(options: OverlayOptions, known: KnownNetworks) {
    this.#with = options;
    this.#known = known;
    this.#kernel = new Kernel(options.platform.processes);
    const { logger, processId } = options;
    const { clock } = options.platform;
    // A VXLAN ID can be reused after its network is removed, so the latest entry applies.
    const findNetwork = (vxlanId: number) => known.all().findLast((network) => network.vxlanId === vxlanId);
    this.#devices = new Devices({ kernel: this.#kernel, clock, processId, findNetwork });
    this.#tunnel = new Tunnel(this.#kernel, clock);
    this.#addresses = new OwnAddresses({ clock, cluster: () => this.#cluster(), said: () => this.#said });
    this.#deviceReconciler = new Reconciler({ clock, logger, subject: "overlay devices", reconcile: () => this.#reconcileDevices() });
    this.#tunnelReconciler = new Reconciler({ clock, logger, subject: "the tunnel of encrypted networks", reconcile: () => this.#tunnel.reconcile() });
    this.virtualAddresses = new VirtualAddresses({
      kernel: this.#kernel,
      devices: this.#devices,
      clock: options.platform.clock,
      logger: options.logger,
      turn: options.platform.random.int(1_000),
      networks: () => this.#networksHere(),
    });
  }

  /**
   * Adopts existing devices and rules, and serves the engine's plugin calls. Rejects if this process
   * cannot create overlay networks at all. Leftovers that cannot be repaired are only logged.
   */
  static async open(scope: Scope, options: OverlayOptions): Promise<Overlay> {
    const { files } = options.platform;
    const overlay = new Overlay(options, await KnownNetworks.read(files, options.folder, options.logger));
    await overlay.#kernel.probe();
    await overlay.#kernel.makeNamespace(NAMESPACE);
    scope.use(await overlay.#kernel.pinNamespace(NAMESPACE, options.processId));
    for (const part of [overlay.virtualAddresses, overlay.#deviceReconciler, overlay.#tunnelReconciler]) scope.use(part);
    await files.makeFolder(options.socketFolder ?? SOCKET_FOLDER);
    const calls = {
      "Plugin.Activate": () => ACTIVATED,
      ...networkDriver({
        created: (id, network) => overlay.#known.add(id, network),
        deleted: (id) => overlay.#known.remove(id),
        joins: (networkId, endpointId) => overlay.#join(overlay.#known.get(networkId), endpointId),
        leaves: async (endpointId) => {
          await overlay.#devices.detach(endpointId);
          await overlay.virtualAddresses.renew();
        },
      }),
      ...addressDriver(overlay.#addresses),
    };
    const path = `${options.socketFolder ?? SOCKET_FOLDER}/${DRIVER}.sock`;
    await relieveStandIn(path);
    const server = await servePlugin(path, calls, options.logger);
    scope.defer(() => {
      if (overlay.#known.all().length > 0) leaveStandIn({ path, ...WHILE_AWAY });
    });
    scope.use(server);
    // Holding the socket proves that no other agent on this host manages the devices.
    await Promise.all([overlay.#deviceReconciler.request(), overlay.#tunnelReconciler.request()]);
    await overlay.virtualAddresses.renew();
    return overlay;
  }

  /** Keeps the networks as the cluster has them, until the scope closes. */
  follow(scope: Scope, source: OverlaySource): void {
    this.#address = source.address;
    this.#source = source;
    scope.spawn("overlay networks", (signal) => this.#follow(source, signal));
  }

  /** Whether a container of this node is on one of the networks. */
  get hasContainers(): boolean {
    return this.#networksHere().length > 0;
  }

  /** What the engine is told to make a network. Rejects with `unavailable` for an encrypted one where nothing can encrypt. */
  async settingsOf(network: NetworkRow): Promise<EngineSettings> {
    await this.#heard;
    const encrypted = isEncryptedNetwork(network);
    if (encrypted) await this.#tunnel.check();
    const option = parseMtuOption(network.spec.Options);
    // Earlier versions stored any value and ignored it. Their networks have to keep working.
    if (option === "invalid") this.#with.logger.warn(`Ignoring an invalid ${OVERLAY_OPTIONS.mtu}`, { network: network.spec.Name });
    const mtu = (typeof option === "number" ? option : await this.#mtu()) - VXLAN_BYTES[this.#version] - (encrypted ? TUNNEL_BYTES[this.#version] : 0);
    return settingsOf(network, { port: this.#port, mtu, local: this.#version === 6 ? this.#address : "" });
  }

  /** Reports whether this node lacks what encrypted networks need. */
  async missingCapabilities(): Promise<MissingCapabilities> {
    try {
      await this.#tunnel.check();
      return {};
    } catch (error) {
      if (!(error instanceof KvorumError)) throw error;
      return { "encrypted-overlay": { reason: error.message } };
    }
  }

  /** What the kernel has of a network; `undefined`: no container of this node is on it. */
  async programmed(networkId: string): Promise<ProgrammedNetwork | undefined> {
    const network = this.#devices.networks.find(({ id }) => id === networkId);
    return network && programmedNetwork(this.#kernel, network.vxlanId, { balances: this.virtualAddresses.path === "kernel" });
  }

  /** Recovers networks from the engine's `GET /networks`, in case the saved ones were lost. */
  async adopt(listed: readonly JsonObject[]): Promise<void> {
    let recovered = false;
    for (const entry of listed) {
      const engineId = String(entry["Id"]);
      const network = this.#known.has(engineId) ? undefined : decodeListedNetwork(entry);
      if (network === undefined) continue;
      await this.#known.add(engineId, network);
      recovered = true;
    }
    if (recovered) await this.#deviceReconciler.request();
  }

  /** A container with this address, without a prefix length, is about to be made for a task. */
  expect(networkId: string, address: string): void {
    this.#addresses.expect(networkId, address);
  }

  /** Gives back what containers of this node had on a network that ended while the agent was away. `addresses`: of those that are there, without prefix lengths. */
  keepAddresses(networkId: string, addresses: ReadonlySet<string>): Promise<void> {
    return this.#addresses.keepOnly(networkId, addresses);
  }

  /** Calls with the networks that the engine is to have for containers that are no tasks, whenever the cluster says which. There is one listener. */
  onAttachable(listener: (networks: readonly NetworkRow[]) => void): void {
    this.#onAttachable = listener;
    if (this.#said !== undefined) listener(this.#said.attachable);
  }

  /** Containers that are no tasks have no network here any more: for a node that leaves its cluster. */
  stopOffering(): void {
    this.#onAttachable([]);
    this.#onAttachable = () => undefined;
  }

  get #version(): 4 | 6 {
    return this.#address.includes(":") ? 6 : 4;
  }

  /** Of packets between nodes. */
  async #mtu(): Promise<number> {
    return (await this.#kernel.mtuOf(this.#address)) ?? USUAL_MTU;
  }

  async #openTunnel(): Promise<void> {
    // Next to the port of packets that are not encrypted.
    await this.#tunnel.open({ address: this.#address, port: this.#port + 1, mtu: (await this.#mtu()) - TUNNEL_BYTES[this.#version] });
  }

  async #reconcileDevices(): Promise<boolean> {
    const before = this.#devices.networks;
    const changed = await this.#devices.reconcile();
    const after = this.#devices.networks;
    if (after.length !== before.length || after.some((network) => !before.includes(network))) {
      await this.#updateReach();
      await this.virtualAddresses.renew();
    }
    return changed;
  }

  async #updateReach(): Promise<void> {
    for (const { id, vxlanId } of this.#devices.networks) {
      const reach = this.#reach.get(id);
      if (reach !== undefined) await this.#devices.setReach(vxlanId, reach);
    }
  }

  async #follow(source: OverlaySource, signal: AbortSignal): Promise<void> {
    const { platform, logger } = this.#with;
    let index = 0;
    for (let waitMs = RETRY_MIN_MS; !signal.aborted; ) {
      try {
        const { value, meta } = await source.networks(index, signal);
        if (signal.aborted) return;
        await this.#take(value, source);
        index = meta.index < index ? 0 : meta.index;
        waitMs = RETRY_MIN_MS;
      } catch (error) {
        if (signal.aborted) return;
        logger.debug("Cannot learn who is on the networks yet", { error: messageOf(error) });
        await pause(platform.clock, waitMs, signal);
        waitMs = Math.min(2 * waitMs, RETRY_MAX_MS);
      }
    }
  }

  async #take(said: NodeNetworks, source: OverlaySource): Promise<void> {
    this.#said = said;
    this.#port = said.dataPathPort;
    this.#reach = reachOf(said, source.nodeId);
    await this.#updateReach();
    this.#heardFirst();
    this.#onAttachable(said.attachable);
    await this.#addresses.settle();
    await this.#followKeys(said, source);
  }

  /** The tunnel is there for as long as a task of this node needs it. */
  async #followKeys({ networks, nodes }: NodeNetworks, { nodeId, publish }: OverlaySource): Promise<void> {
    const encrypted = networks.filter(({ network }) => isEncryptedNetwork(network));
    if (encrypted.length === 0) return this.#tunnel.close();
    try {
      await this.#openTunnel();
    } catch (error) {
      if (!(error instanceof KvorumError)) throw error;
      return; // the task that needs it says why
    }
    const others = new Set(encrypted.flatMap(({ members }) => Object.keys(members)).filter((id) => id !== nodeId));
    const peers = [...others].sort().flatMap((id) => {
      const { address = "", tunnelKey = "" } = nodes[id] ?? {};
      return address === "" || !isTunnelKey(tunnelKey) ? [] : [{ address, key: tunnelKey }];
    });
    await this.#tunnel.setPeers(peers);
    if (nodes[nodeId]?.tunnelKey !== this.#tunnel.publicKey) await publish(this.#tunnel.publicKey);
  }

  #cluster(): OverlaySource {
    if (this.#source === undefined) throw new KvorumError("unavailable", "this node is in no cluster at the moment");
    return this.#source;
  }

  async #join(network: EngineNetwork, endpointId: string): Promise<{ readonly device: string; readonly subnets: readonly string[] }> {
    if (network.encrypted) await this.#openTunnel();
    const device = await this.#devices.attach(network, endpointId, this.#reach.get(network.id));
    await this.#updateReach(); // the cluster may have changed while the devices were being created
    await this.virtualAddresses.renew();
    return { device, subnets: network.subnets.length > 1 ? network.subnets : [] };
  }

  #networksHere(): readonly NetworkHere[] {
    return this.#devices.networks.flatMap(({ id, vxlanId, gateways }) => {
      const own = gateways.filter((one) => !one.includes(":"));
      return own.length === 0 ? [] : [{ id, vxlanId, gateways: own }];
    });
  }
}
