import {
  DockerApiError,
  type DockerClient,
  inspectOrEmpty,
  withFilters,
} from "../../../../lib/docker-client/index.ts";
import {
  type Clock,
  type Job,
  type Logger,
  sleepUnlessAborted,
} from "../../../../lib/platform/index.ts";
import { crashOnBug } from "../../../../lib/util/assert.ts";
import { KvorumError } from "../../../../lib/util/errors.ts";
import { asJsonObject, isJsonObject, type JsonObject } from "../../../../lib/util/json.ts";
import type { Scope } from "../../../../lib/util/scope.ts";
import {
  ENDPOINT_DOMAIN,
  ENDPOINT_NETWORK,
  getTaskView,
  HOST_RESOLVER_ADDRESS,
  type NetworkRow,
  POD_NETWORK_PREFIX,
} from "../../../../model/workload/index.ts";
import { TaskError } from "../errors.ts";
import type { OverlayNetworkProvider, TaskAssignment } from "../interfaces.ts";
import { LABEL_NETWORK, LABEL_TASK_ID } from "../labels.ts";
import { ATTACHABLE_NETWORK_CHECK_INTERVAL_MS, ATTACHABLE_NETWORK_RETRY_MS } from "../limits.ts";
import { getPodNetworkKey } from "../pod-networks.ts";
import type { RemovalTracker } from "../removal-tracker.ts";
import { isConfined, readInterfaces } from "./confinement.ts";
import { isDockerErrorWithStatus } from "./errors.ts";
import type { EngineMonitor } from "./monitor.ts";
import { chooseNameServers } from "./name-servers.ts";
import { buildNetworkDriverSettings } from "./network-settings.ts";

/**
 * Network label that lists DNS servers, separated by spaces. Standalone containers created on the
 * labeled Docker network use these servers.
 */
const LABEL_RESOLVERS = "io.kvorum.network.resolvers";
const PREDEFINED = "com.docker.swarm.predefined";

export interface DockerNetworkManagerOptions {
  readonly removals: RemovalTracker;
  readonly monitor: EngineMonitor;
  readonly engine: DockerClient;
  readonly sharedNetworks: OverlayNetworkProvider | undefined;
  readonly logger: Logger;
  readonly clock: Clock;
}

/** A container's network configuration. */
export interface ContainerNetworkConfig {
  /** `HostConfig.NetworkMode`, or `undefined` for the default bridge. */
  readonly mode: string | undefined;
  /** Endpoint settings in the engine's format, by network name. */
  readonly endpoints: readonly (readonly [name: string, endpoint: JsonObject])[];
  /** `HostConfig.Dns`, or `undefined` for the engine's default. */
  readonly nameServers: readonly string[] | undefined;
}

/** The engine's local copy of a cluster network. */
interface LocalNetwork {
  readonly name: string;
  /**
   * Whether the network uses the overlay driver. If so, the agent serves DNS on the network's
   * gateway address.
   */
  readonly isShared: boolean;
}

/** Identifies an engine network. `key` is its `LABEL_NETWORK`, normally the cluster network's ID. */
interface LocalIdentity {
  readonly key: string;
  readonly name: string;
}

/**
 * Manages the cluster's networks on this node's engine. An overlay network uses the overlay driver
 * or, if that is unavailable, a local bridge with the cluster's subnet and addresses.
 */
export class DockerNetworkManager {
  readonly #tracker: RemovalTracker;
  readonly #engine: DockerClient;
  readonly #monitor: EngineMonitor;
  readonly #sharedNetworks: OverlayNetworkProvider | undefined;
  readonly #logger: Logger;
  /** Docker network names, by `LocalIdentity.key`. */
  readonly #localNames = new Map<string, string>();
  /**
   * In-flight lookups and creations, by cluster network ID. Tasks that start concurrently share one
   * operation.
   */
  readonly #pending = new Map<string, Promise<LocalNetwork>>();
  /** In-flight removals, by cluster network ID. Lookups wait for a removal to finish. */
  readonly #removals = new Map<string, Promise<unknown>>();
  /** The initial scan for networks created by a previous run of the agent. */
  #initialScan: Promise<void> | undefined;
  /** IDs of the networks used by tasks, or `undefined` until known. */
  #used: ReadonlySet<string> | undefined;
  #attachable: ReadonlySet<string> = new Set();
  /** The attachable networks, or `undefined` until the servers have sent them. */
  #attachableRows: readonly NetworkRow[] | undefined;
  #wake: () => void = () => undefined;

  constructor(
    scope: Scope,
    { engine, monitor, sharedNetworks, logger, clock, removals }: DockerNetworkManagerOptions,
  ) {
    this.#tracker = removals;
    this.#engine = engine;
    this.#monitor = monitor;
    this.#sharedNetworks = sharedNetworks;
    this.#logger = logger;
    sharedNetworks?.onAttachable((networks) => {
      this.#attachable = new Set(networks.map(({ id }) => id));
      this.#attachableRows = networks;
      this.#wake();
    });
    if (sharedNetworks !== undefined)
      scope.spawn("attachable networks", (signal) =>
        this.#syncAttachable(clock, monitor.addJob("attachable networks"), signal),
      );
  }

  /** An engine that cannot join overlays uses local bridges, like a node without overlays. */
  get #shared(): OverlayNetworkProvider | undefined {
    return this.#monitor.info?.unsupported.overlay ? undefined : this.#sharedNetworks;
  }

  /**
   * Returns the network namespace from which a task's address is reachable, or `undefined` for the
   * agent's own namespace.
   */
  getNamespace({ task, assigned }: TaskAssignment, address: string): string | undefined {
    const { networkId } =
      task.networks.find(({ addresses }) =>
        addresses.some((one) => one.startsWith(`${address}/`)),
      ) ?? {};
    const network = assigned.networks.find(({ id }) => id === networkId);
    return network?.spec.Driver === "overlay" ? this.#shared?.namespace : undefined;
  }

  /** Creates any missing networks for a task and returns its network configuration. */
  async attach({ task, assigned }: TaskAssignment): Promise<ContainerNetworkConfig> {
    let mode: string | undefined;
    const endpoints: (readonly [string, JsonObject])[] = [];
    const resolvers: string[] = [];
    for (const { networkId, aliases, addresses, driverOptions } of task.networks) {
      const network = assigned.networks.find(({ id }) => id === networkId);
      if (network === undefined) throw new TaskError(`network ${networkId} not found`);
      if (network.spec.Ingress) continue;
      if (network.spec.Labels[PREDEFINED] !== undefined) {
        mode = network.spec.Name;
        const isPod = task.spec.Namespace !== undefined && this.#shared?.nameServers !== undefined;
        if (isPod && getTaskView(task.spec).main.DNSConfig?.Search?.includes(ENDPOINT_DOMAIN))
          resolvers.push(HOST_RESOLVER_ADDRESS);
        continue;
      }
      const common = await this.#ensure(network);
      const { isShared } = common;
      const podNetwork = findPodNetwork(network, task.spec.Namespace);
      const { name } = isShared && podNetwork ? await this.#ensure(network, podNetwork) : common;
      if (isShared) {
        const copies = [common.name, ...(await this.#listPodNetworks(network))];
        await Promise.all(copies.map((copy) => this.#checkAddressesFree(copy, task.id, addresses)));
      }
      if (podNetwork !== undefined) await this.#shared?.admitPod(task);
      mode ??= name;
      const bare = addresses.map((one) => one.slice(0, one.indexOf("/")));
      for (const one of bare) this.#shared?.expect(networkId, one, isConfined(task.spec));
      // Use the agent's resolver on overlay networks, because Docker's embedded DNS resolves only
      // local containers.
      const gateways = isShared ? this.#getResolvers(network) : [];
      resolvers.push(...gateways);
      const names =
        gateways.length > 0
          ? []
          : [...new Set([...aliases, task.serviceName].flatMap((one) => [one, `tasks.${one}`]))];
      const settings = {
        Aliases: names,
        ...(driverOptions && { DriverOpts: driverOptions }),
        ...(bare.length > 0 && { IPAMConfig: toIpamConfig(bare) }),
      };
      endpoints.push([name, settings]);
    }
    return {
      mode,
      endpoints,
      nameServers: chooseNameServers(
        resolvers,
        this.#shared?.nameServers ?? [],
        getTaskView(task.spec).main.DNSConfig,
      ),
    };
  }

  /**
   * Rejects with code `unavailable` while another running container has one of a task's addresses,
   * as it can after a restore. The caller retries.
   */
  async #checkAddressesFree(
    network: string,
    taskId: string,
    addresses: readonly string[],
  ): Promise<void> {
    const { Containers } = await inspectOrEmpty(
      this.#engine,
      `/networks/${encodeURIComponent(network)}`,
    );
    for (const [id, endpoint] of Object.entries(asJsonObject(Containers))) {
      const { Name, IPv4Address, IPv6Address } = asJsonObject(endpoint);
      const address = addresses.find((one) => one === IPv4Address || one === IPv6Address);
      if (address === undefined || String(Name).endsWith(taskId)) continue;
      // After a crash, the engine may still list the endpoint of a container that is gone.
      const { State } = await inspectOrEmpty(this.#engine, `/containers/${id}/json`);
      if (asJsonObject(State)["Running"] === true)
        throw new KvorumError(
          "unavailable",
          `waiting for the container ${Name} to stop and release ${address}`,
        );
    }
  }

  /** Returns the names of the namespaces' copies of a network. */
  async #listPodNetworks({ id, spec }: NetworkRow): Promise<readonly string[]> {
    if (spec.Name !== ENDPOINT_NETWORK) return [];
    await this.#scanOnce();
    const prefix = getPodNetworkKey(id, "");
    return [...this.#localNames].flatMap(([key, name]) => (key.startsWith(prefix) ? name : []));
  }

  /**
   * Returns the names of the overlay driver's networks that a task may be on. A pod that an earlier
   * release has created is on the pod network itself.
   */
  listOverlayNames({ task, assigned }: TaskAssignment): readonly string[] {
    if (this.#shared === undefined) return [];
    return assigned.networks
      .filter(({ id }) => task.networks.some(({ networkId }) => networkId === id))
      .filter(({ spec }) => spec.Driver === "overlay" && !spec.Ingress)
      .flatMap((network) => {
        const podNetwork = findPodNetwork(network, task.spec.Namespace);
        return podNetwork ? [network.spec.Name, podNetwork.name] : network.spec.Name;
      });
  }

  /**
   * Limits the started container that owns a task's network namespace to its own addresses. If that
   * fails for a new pod, kills the container and rejects with `TaskError`. A Swarm task then runs
   * unfiltered, as it does in Swarm.
   */
  async confine(work: TaskAssignment, container: string): Promise<void> {
    const shared = this.#shared;
    const networks = this.listOverlayNames(work);
    if (shared === undefined || networks.length === 0 || !isConfined(work.task.spec)) return;
    const [overlays, gateway] = await readInterfaces(this.#engine, container, networks);
    const failure = await shared.confine(overlays, gateway);
    const isNewPod = work.task.spec.Namespace !== undefined && work.task.status.state !== "running";
    if (failure === undefined || !isNewPod) return;
    await this.#engine.call({ method: "POST", path: `/containers/${container}/kill` });
    throw new TaskError(failure.message, { cause: failure });
  }

  #getResolvers({ spec, ipam }: NetworkRow): readonly string[] {
    if (this.#shared?.nameServers === undefined || spec.Driver !== "overlay") return [];
    return ipam.Config.flatMap(({ Gateway = "" }) =>
      Gateway === "" || Gateway.includes(":") ? [] : [Gateway.split("/")[0] ?? ""],
    );
  }

  /**
   * Removes networks that no local task uses, including those from a previous run. If a container
   * still uses a network, the next call retries the removal.
   */
  async keepOnly(ids: ReadonlySet<string>): Promise<void> {
    this.#used = ids;
    await this.#scanOnce();
    for (const [id, name] of [...this.#localNames]) {
      if (
        this.#used.has(id) ||
        this.#attachable.has(id) ||
        this.#pending.has(id) ||
        !this.#localNames.delete(id)
      )
        continue;
      const path = `/networks/${encodeURIComponent(name)}`;
      const attempt = this.#engine.request({ method: "DELETE", path }).catch((error: unknown) => {
        if (isDockerErrorWithStatus(error, 404)) return;
        if (!this.#localNames.has(id)) this.#localNames.set(id, name);
        // Status 403 means that a container still uses the network, which is not a failure.
        if (!isDockerErrorWithStatus(error, 403)) throw error;
      });
      const removal = this.#tracker.track(`network ${name}`, attempt).catch(crashOnBug);
      this.#removals.set(id, removal);
      await removal.finally(() => this.#removals.delete(id));
    }
  }

  /**
   * Keeps the attachable networks present on the engine for standalone containers, even if no local
   * task uses them. Retries, since the engine may start after the agent.
   */
  async #syncAttachable(clock: Clock, job: Job, signal: AbortSignal): Promise<void> {
    signal.addEventListener("abort", () => this.#wake(), { once: true });
    for (let done: readonly NetworkRow[] | undefined; !signal.aborted; ) {
      const networks = this.#attachableRows;
      if (networks === undefined || networks === done) {
        // Check again periodically, because `docker network prune` removes unused attachable
        // networks.
        let isDue = false;
        using _timer = clock.after(ATTACHABLE_NETWORK_CHECK_INTERVAL_MS, () => {
          isDue = true;
          this.#wake();
        });
        await new Promise<void>((resolve) => (this.#wake = resolve));
        if (isDue && done !== undefined) done = [];
        continue;
      }
      try {
        await job.run(async () => {
          if (this.#used !== undefined) await this.keepOnly(this.#used);
          for (const network of networks)
            if (this.#attachable.has(network.id)) await this.#ensure(network);
          if (done === undefined)
            for (const { id } of networks)
              await this.#shared?.keepAddresses(id, await this.#listAddresses(id));
        });
        done = networks;
      } catch (error) {
        crashOnBug(error);
        this.#logger.debug("Failed to create an attachable network; retrying", { error });
        await sleepUnlessAborted(clock, ATTACHABLE_NETWORK_RETRY_MS, signal);
      }
    }
  }

  /** Returns the addresses of the running containers on a network. */
  async #listAddresses(networkId: string): Promise<ReadonlySet<string>> {
    const name = encodeURIComponent(this.#localNames.get(networkId) ?? networkId);
    const { Containers } = await this.#engine.inspect(`/networks/${name}`);
    const containers = Object.values(asJsonObject(Containers)).filter(isJsonObject);
    return new Set(containers.map(({ IPv4Address }) => String(IPv4Address).split("/")[0] ?? ""));
  }

  async #scanOnce(): Promise<void> {
    this.#initialScan ??= this.#findAll();
    await this.#initialScan.catch((error: unknown) => {
      this.#initialScan = undefined;
      throw error;
    });
  }

  async #findAll(): Promise<void> {
    for (const network of await this.#list(LABEL_NETWORK)) {
      const { Name, Labels } = network;
      const id = isJsonObject(Labels) ? String(Labels[LABEL_NETWORK]) : "";
      if (!this.#localNames.has(id)) this.#localNames.set(id, String(Name));
    }
  }

  async #list(label: string): Promise<readonly JsonObject[]> {
    const listed = await this.#engine.list(withFilters("/networks", { label: [label] }));
    await this.#shared?.adopt(listed);
    return listed;
  }

  /**
   * Finds or creates the network in Docker Engine. The result is not cached, because the network
   * may be removed externally.
   */
  #ensure(
    network: NetworkRow,
    identity: LocalIdentity = { key: network.id, name: network.spec.Name },
  ): Promise<LocalNetwork> {
    const id = identity.key;
    const ensure = async (): Promise<LocalNetwork> => {
      await Promise.allSettled([this.#removals.get(id)]);
      const local = (await this.#find(network, id)) ?? (await this.#create(network, identity));
      this.#localNames.set(id, local.name);
      return local;
    };
    const pending = this.#pending.get(id) ?? ensure().finally(() => this.#pending.delete(id));
    this.#pending.set(id, pending);
    return pending;
  }

  /**
   * Finds the network in Docker Engine. An unused fallback bridge is removed if the network should
   * now use another driver.
   */
  async #find({ spec }: NetworkRow, key: string): Promise<LocalNetwork | undefined> {
    const [found] = await this.#list(`${LABEL_NETWORK}=${key}`);
    if (found === undefined) return undefined;
    const isBridge = found["Driver"] === "bridge";
    const needsOtherDriver =
      spec.Driver === "overlay"
        ? this.#shared !== undefined
        : spec.Driver !== "" && spec.Driver !== "bridge";
    if (isBridge && needsOtherDriver) {
      const path = `/networks/${String(found["Id"])}`;
      if ((await this.#engine.call({ method: "DELETE", path })).status < 300) return undefined;
      this.#logger.warn(
        "A network is still a local bridge on this node; drain the node once to replace it",
        { network: spec.Name, driver: spec.Driver },
      );
    }
    return { name: String(found["Name"]), isShared: spec.Driver === "overlay" && !isBridge };
  }

  /** Removes networks left by this node's previous swarm, whose names or subnets may conflict. */
  async #removeLeftOvers(): Promise<void> {
    for (const network of await this.#list(LABEL_NETWORK)) {
      const { Labels } = network;
      const id = isJsonObject(Labels) ? String(Labels[LABEL_NETWORK]) : "";
      if (
        this.#pending.has(id) ||
        this.#attachable.has(id) ||
        (this.#used ?? this.#localNames).has(id)
      )
        continue;
      await this.#remove(network);
    }
  }

  /** Removes a local network. Returns false if the engine refuses, as it does for one in use. */
  async #remove({ Id, Labels }: JsonObject): Promise<boolean> {
    const path = `/networks/${String(Id)}`;
    const { status } = await this.#engine.call({ method: "DELETE", path });
    if (status >= 400 && status !== 404) return false;
    // `keepOnly` removes by name, and a new network may now take this name.
    this.#localNames.delete(String(asJsonObject(Labels)[LABEL_NETWORK]));
    return true;
  }

  /**
   * Removes the local copy of a deleted network with this name. Rejects with code `unavailable`
   * while task containers still run on it. The caller retries.
   */
  async #releaseName(name: string): Promise<void> {
    const previous = (await this.#list(LABEL_NETWORK)).find(({ Name }) => Name === name);
    // `keepOnly` retains a deleted network for as long as a task in the history refers to it.
    if (previous === undefined || (await this.#remove(previous))) return;
    const path = withFilters("/containers/json?all=1", { network: [name], label: [LABEL_TASK_ID] });
    if ((await this.#engine.list(path)).length > 0)
      throw new KvorumError("unavailable", `tasks of an earlier network ${name} are stopping`);
  }

  async #create(network: NetworkRow, { key, name }: LocalIdentity): Promise<LocalNetwork> {
    const { spec } = network;
    await this.#releaseName(name);
    const resolvers = chooseNameServers(
      this.#getResolvers(network),
      this.#shared?.nameServers ?? [],
    );
    const body = {
      Name: name,
      CheckDuplicate: true,
      Internal: spec.Internal,
      EnableIPv6: spec.EnableIPv6,
      ...(await buildNetworkDriverSettings(network, this.#engine, this.#shared)),
      Labels: {
        ...spec.Labels,
        [LABEL_NETWORK]: key,
        ...(resolvers === undefined ? {} : { [LABEL_RESOLVERS]: resolvers.join(" ") }),
      },
    };
    const create = (): Promise<unknown> =>
      this.#engine.request({ method: "POST", path: "/networks/create", body });
    try {
      await create().catch(async (error: unknown) => {
        if (!(error instanceof DockerApiError)) throw error;
        await Promise.allSettled(this.#removals.values());
        await this.#removeLeftOvers();
        await create();
      });
    } catch (error) {
      if (!(error instanceof DockerApiError)) throw error;
      const fix =
        error.status === 409
          ? `; remove it on the task's node with docker compose down or docker network rm ${name}`
          : "";
      throw new TaskError(`could not create network ${name}: ${error.message}${fix}`, {
        cause: error,
      });
    }
    return { name, isShared: spec.Driver === "overlay" && this.#shared !== undefined };
  }
}

/** Returns a namespace's copy of a network, if that is the pod network. */
function findPodNetwork(
  { id, spec }: NetworkRow,
  namespace: string | undefined,
): LocalIdentity | undefined {
  if (spec.Name !== ENDPOINT_NETWORK || namespace === undefined) return undefined;
  return { key: getPodNetworkKey(id, namespace), name: POD_NETWORK_PREFIX + namespace };
}

/** Builds an endpoint's static address settings in the engine's format. */
function toIpamConfig(addresses: readonly string[]): JsonObject {
  return Object.fromEntries(
    addresses.map((address) => [address.includes(":") ? "IPv6Address" : "IPv4Address", address]),
  );
}
