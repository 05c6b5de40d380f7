import { type Engine, EngineFault } from "../../../lib/docker-client/index.ts";
import { type Clock, type Logger, pause } from "../../../lib/platform/index.ts";
import { passBugs } from "../../../lib/util/assert.ts";
import { messageOf } from "../../../lib/util/errors.ts";
import { isJsonObject, type JsonObject } from "../../../lib/util/json.ts";
import type { Scope } from "../../../lib/util/scope.ts";
import type { NetworkRow } from "../../../model/index.ts";
import { TaskFault } from "../fault.ts";
import { maxNameServers, OFFER_AGAIN_MS, OFFER_CHECK_MS } from "../limits.ts";
import { LABEL_NETWORK } from "../names.ts";
import type { SharedNetworks, Work } from "../ports.ts";
import { driverSettings } from "./network-settings.ts";

/** On networks of the engine that stand for one of the cluster: whom containers there ask for names, with blanks between them: what is no task is told when it is made. */
const LABEL_RESOLVERS = "io.kvorum.network.resolvers";
const PREDEFINED = "com.docker.swarm.predefined";

export interface NetworksOptions {
  readonly engine: Engine;
  readonly sharedNetworks: SharedNetworks | undefined;
  readonly logger: Logger;
  readonly clock: Clock;
}

/** How a container is attached. */
export interface Attachments {
  /** `HostConfig.NetworkMode`; `undefined`: the engine's own bridge. */
  readonly mode: string | undefined;
  /** By name of the network: the endpoint as the engine takes it. */
  readonly endpoints: readonly (readonly [name: string, endpoint: JsonObject])[];
  /** `HostConfig.Dns`; `undefined`: the engine's own. */
  readonly nameServers: readonly string[] | undefined;
}

/** A network of the cluster as the engine has it. */
interface LocalNetwork {
  readonly name: string;
  /** Whether it uses the overlay driver, so that the agent resolves names at its gateway. */
  readonly isShared: boolean;
}

/**
 * The cluster's networks on this node's engine. An overlay network is one of the driver that joins the nodes, or, on a node without it, a bridge of the engine with
 * the cluster's subnet and addresses.
 */
export class EngineNetworks {
  readonly #engine: Engine;
  readonly #shared: SharedNetworks | undefined;
  readonly #logger: Logger;
  /** Names on the engine, by ID in the cluster. */
  readonly #made = new Map<string, string>();
  /** Running lookups and creations, by ID in the cluster. Tasks that start together share one. */
  readonly #pending = new Map<string, Promise<LocalNetwork>>();
  /** Running removals, by ID in the cluster. A lookup waits for them. */
  readonly #removals = new Map<string, Promise<unknown>>();
  /** Those of an earlier life are among them. */
  #found: Promise<void> | undefined;
  /** `undefined`: not known yet. */
  #used: ReadonlySet<string> | undefined;
  #attachable: ReadonlySet<string> = new Set();
  /** `undefined`: the cluster has not said yet. */
  #offered: readonly NetworkRow[] | undefined;
  #wake: () => void = () => undefined;

  constructor(scope: Scope, { engine, sharedNetworks, logger, clock }: NetworksOptions) {
    this.#engine = engine;
    this.#shared = sharedNetworks;
    this.#logger = logger;
    sharedNetworks?.onAttachable((networks) => {
      this.#attachable = new Set(networks.map(({ id }) => id));
      this.#offered = networks;
      this.#wake();
    });
    if (sharedNetworks !== undefined) scope.spawn("attachable networks", (signal) => this.#offer({ logger, clock }, signal));
  }

  /** Makes the networks that a task needs, where they are not there yet. */
  async attach({ task, assigned }: Work): Promise<Attachments> {
    let mode: string | undefined;
    const endpoints: (readonly [string, JsonObject])[] = [];
    const resolvers: string[] = [];
    for (const { networkId, aliases, addresses, driverOptions } of task.networks) {
      const network = assigned.networks.find(({ id }) => id === networkId);
      if (network === undefined) throw new TaskFault(`network ${networkId} not found`);
      if (network.spec.Ingress) continue;
      if (network.spec.Labels[PREDEFINED] !== undefined) {
        mode = network.spec.Name;
        continue;
      }
      const { name, isShared } = await this.#ensure(network);
      mode ??= name;
      const bare = addresses.map((one) => one.slice(0, one.indexOf("/")));
      for (const one of bare) this.#shared?.expect(networkId, one);
      // The engine would answer with the containers of its own node alone.
      const gateways = isShared ? this.#resolversOf(network) : [];
      resolvers.push(...gateways);
      const names = gateways.length > 0 ? [] : [...new Set([...aliases, task.serviceName].flatMap((one) => [one, `tasks.${one}`]))];
      const given = { Aliases: names, ...(driverOptions === undefined ? {} : { DriverOpts: driverOptions }) };
      endpoints.push([name, { ...given, ...(bare.length === 0 ? {} : { IPAMConfig: fixed(bare) }) }]);
    }
    return { mode, endpoints, nameServers: this.#nameServers(resolvers, task.spec.ContainerSpec?.DNSConfig?.Nameservers) };
  }

  #resolversOf({ spec, ipam }: NetworkRow): readonly string[] {
    if (this.#shared?.nameServers === undefined || spec.Driver !== "overlay") return [];
    return ipam.Config.flatMap(({ Gateway = "" }) => (Gateway === "" || Gateway.includes(":") ? [] : [Gateway.split("/")[0] ?? ""]));
  }

  /** The engine asks the next one where one does not answer, or refuses. */
  #nameServers(resolvers: readonly string[], own: readonly string[] = []): readonly string[] | undefined {
    const others = own.length > 0 ? own : (this.#shared?.nameServers ?? []);
    if (resolvers.length === 0) return own.length > 0 ? own : undefined;
    return [...resolvers.slice(0, Math.max(1, maxNameServers - others.length)), ...others].slice(0, maxNameServers);
  }

  /** Takes away those that no task of this node needs any more, also those of an earlier life. One that a container still uses stays until the next time. */
  async keepOnly(ids: ReadonlySet<string>): Promise<void> {
    this.#used = ids;
    this.#found ??= this.#findAll();
    await this.#found.catch((error: unknown) => {
      this.#found = undefined;
      throw error;
    });
    for (const [id, name] of [...this.#made]) {
      if (this.#used.has(id) || this.#attachable.has(id) || this.#pending.has(id) || !this.#made.delete(id)) continue;
      const removal = this.#engine.call({ method: "DELETE", path: `/networks/${encodeURIComponent(name)}` });
      this.#removals.set(id, removal);
      const { status } = await removal.finally(() => this.#removals.delete(id));
      if (status >= 400 && status !== 404 && !this.#made.has(id)) this.#made.set(id, name);
    }
  }

  /** Containers that are no tasks can use these networks, whether a task of this node does or not. The engine may begin later than the agent. */
  async #offer({ logger, clock }: Pick<NetworksOptions, "logger" | "clock">, signal: AbortSignal): Promise<void> {
    signal.addEventListener("abort", () => this.#wake(), { once: true });
    for (let done: readonly NetworkRow[] | undefined; !signal.aborted; ) {
      const networks = this.#offered;
      if (networks === undefined || networks === done) {
        // Check again periodically, because `docker network prune` on the engine removes them.
        let isDue = false;
        using _timer = clock.after(OFFER_CHECK_MS, () => {
          isDue = true;
          this.#wake();
        });
        await new Promise<void>((resolve) => (this.#wake = resolve));
        if (isDue && done !== undefined) done = [];
        continue;
      }
      try {
        if (this.#used !== undefined) await this.keepOnly(this.#used);
        for (const network of networks) if (this.#attachable.has(network.id)) await this.#ensure(network);
        if (done === undefined) for (const { id } of networks) await this.#shared?.keepAddresses(id, await this.#addressesOn(id));
        done = networks;
      } catch (error) {
        passBugs(error);
        logger.debug("Cannot make an attachable network yet", { error: messageOf(error) });
        await pause(clock, OFFER_AGAIN_MS, signal);
      }
    }
  }

  /** Of the containers that run. */
  async #addressesOn(networkId: string): Promise<ReadonlySet<string>> {
    const name = encodeURIComponent(this.#made.get(networkId) ?? networkId);
    const { Containers } = await this.#engine.object({ method: "GET", path: `/networks/${name}` });
    const containers = Object.values(isJsonObject(Containers) ? Containers : {}).filter(isJsonObject);
    return new Set(containers.map(({ IPv4Address }) => String(IPv4Address).split("/")[0] ?? ""));
  }

  async #findAll(): Promise<void> {
    for (const network of await this.#list(LABEL_NETWORK)) {
      const { Name, Labels } = network;
      const id = isJsonObject(Labels) ? String(Labels[LABEL_NETWORK]) : "";
      if (!this.#made.has(id)) this.#made.set(id, String(Name));
    }
  }

  async #list(label: string): Promise<readonly JsonObject[]> {
    const filters = encodeURIComponent(JSON.stringify({ label: [label] }));
    const listed = (await this.#engine.list({ method: "GET", path: `/networks?filters=${filters}` })).filter(isJsonObject);
    await this.#shared?.adopt(listed);
    return listed;
  }

  /** Looks the network up on the engine each time, since it may have been removed there. */
  #ensure(network: NetworkRow): Promise<LocalNetwork> {
    const { id } = network;
    const ensure = async (): Promise<LocalNetwork> => {
      await Promise.allSettled([this.#removals.get(id)]);
      const local = (await this.#find(network)) ?? (await this.#make(network));
      this.#made.set(id, local.name);
      return local;
    };
    const pending = this.#pending.get(id) ?? ensure().finally(() => this.#pending.delete(id));
    this.#pending.set(id, pending);
    return pending;
  }

  /** Finds the network. A bridge that stands in for another driver is removed once it is unused. */
  async #find({ id, spec }: NetworkRow): Promise<LocalNetwork | undefined> {
    const [found] = await this.#list(`${LABEL_NETWORK}=${id}`);
    if (found === undefined) return undefined;
    const isBridge = found["Driver"] === "bridge";
    const needsOtherDriver = spec.Driver === "overlay" ? this.#shared !== undefined : spec.Driver !== "" && spec.Driver !== "bridge";
    if (isBridge && needsOtherDriver) {
      if ((await this.#engine.call({ method: "DELETE", path: `/networks/${String(found["Id"])}` })).status < 300) return undefined;
      this.#logger.warn("A network is still a local bridge on this node; drain the node once to replace it", { network: spec.Name, driver: spec.Driver });
    }
    return { name: String(found["Name"]), isShared: spec.Driver === "overlay" && !isBridge };
  }

  /** Removes what an earlier swarm of this node has left: it may have the name or the addresses of a network of this one. */
  async #removeLeftOvers(): Promise<boolean> {
    let removed = false;
    for (const { Id, Labels } of await this.#list(LABEL_NETWORK)) {
      const id = isJsonObject(Labels) ? String(Labels[LABEL_NETWORK]) : "";
      if (this.#pending.has(id) || this.#attachable.has(id) || (this.#used ?? this.#made).has(id)) continue;
      const { status } = await this.#engine.call({ method: "DELETE", path: `/networks/${String(Id)}` }); // refused while a container uses it
      removed ||= status < 300;
    }
    return removed;
  }

  async #make(network: NetworkRow): Promise<LocalNetwork> {
    const { id, spec } = network;
    const resolvers = this.#nameServers(this.#resolversOf(network));
    const body = {
      Name: spec.Name,
      CheckDuplicate: true,
      Internal: spec.Internal,
      EnableIPv6: spec.EnableIPv6,
      ...(await driverSettings(network, this.#engine, this.#shared)),
      Labels: { ...spec.Labels, [LABEL_NETWORK]: id, ...(resolvers === undefined ? {} : { [LABEL_RESOLVERS]: resolvers.join(" ") }) },
    };
    const make = (): Promise<unknown> => this.#engine.ask({ method: "POST", path: "/networks/create", body });
    try {
      await make().catch(async (error: unknown) => {
        if (!(error instanceof EngineFault && (await this.#removeLeftOvers()))) throw error;
        await make();
      });
    } catch (error) {
      if (error instanceof EngineFault) throw new TaskFault(`could not create network ${spec.Name}: ${error.message}`, { cause: error });
      throw error;
    }
    return { name: spec.Name, isShared: spec.Driver === "overlay" && this.#shared !== undefined };
  }
}

/** The addresses of an endpoint, as the engine takes them. */
function fixed(addresses: readonly string[]): JsonObject {
  return Object.fromEntries(addresses.map((address) => [address.includes(":") ? "IPv6Address" : "IPv4Address", address]));
}
