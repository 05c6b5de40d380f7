import type { Clock, Logger, Metrics, Network, RandomSource } from "../../../lib/platform/index.ts";
import { runInBackground } from "../../../lib/util/background.ts";
import { getErrorMessage, KvorumError } from "../../../lib/util/errors.ts";
import type {
  PortConfig,
  RoutingTableUpdate,
  ServiceRoutingInfo,
} from "../../../model/workload/index.ts";
import { RoundRobinBalancer } from "./balancer.ts";
import type { ProxiedConnectionTracker } from "./connection-tracker.ts";
import type { KernelRoute } from "./kernel-rules.ts";
import { getDrainTimeoutMs, getProxyProtocol, isPublishedLocally } from "./labels.ts";
import { LISTEN_RETRY_MS } from "./limits.ts";
import { createTrafficMetrics } from "./metrics.ts";
import type { PublishedPortRoute } from "./route.ts";
import { getBackends } from "./table.ts";
import { TcpPortProxy } from "./tcp-port.ts";
import { UdpPortProxy } from "./udp-port.ts";

export interface PublishedPortManagerOptions {
  readonly clock: Clock;
  readonly random: RandomSource;
  readonly logger: Logger;
  readonly network: Network;
  readonly metrics: Metrics;
  readonly relays: ProxiedConnectionTracker;
  /** Candidate listen addresses for published ports. The first one that can be bound is used. */
  readonly hosts: readonly string[];
  /** Port numbers that the agent uses in any of its roles. They are never published. */
  readonly agentPorts?: readonly number[];
  /** Ports of features that may never be used. A service may publish them, but no endpoint. */
  readonly optionalAgentPorts?: readonly number[];
  /** The address on which an endpoint's port listens if it is taken on all of `hosts`. */
  readonly nodeAddress?: string;
  /** Called after a port is opened. */
  readonly onOpen: () => void;
}

interface Published {
  readonly key: string;
  readonly config: PortConfig;
  readonly serviceId: string;
  readonly isEndpoint: boolean;
  readonly route: PublishedPortRoute;
  isLocal: boolean;
  drainMs: number;
  port: AsyncDisposable | undefined;
  /** The error that prevented the port from opening, or empty. */
  error: string;
  retryTimer: Disposable | undefined;
  closed: boolean;
}

/** Manages this node's listeners for the ports that services publish on all nodes. */
export class PublishedPortManager implements AsyncDisposable {
  readonly #options: PublishedPortManagerOptions;
  readonly #open = new Map<string, Published>();
  /** Keys of the open ports, by service ID. */
  readonly #keys = new Map<string, ReadonlySet<string>>();
  /** The endpoints that request ports, by ID. */
  readonly #endpoints = new Map<string, ServiceRoutingInfo>();
  /** Pending attempts to open a port. They never reject. */
  readonly #attempts = new Set<Promise<void>>();
  #disposed = false;

  constructor(options: PublishedPortManagerOptions) {
    this.#options = options;
  }

  /** Error messages for the ports that could not be opened, keyed by port, such as `8080/tcp`. */
  get closed(): Readonly<Record<string, string>> {
    return Object.fromEntries(
      [...this.#open.values()]
        .filter(({ error }) => error !== "")
        .map(({ config, error }) => [getPortName(config), error]),
    );
  }

  /** Whether any port is still waiting for its first listen attempt to finish. */
  get opening(): boolean {
    return [...this.#open.values()].some(({ port, error }) => port === undefined && error === "");
  }

  /** Reports whether a service, as opposed to an endpoint, publishes a TCP port. */
  isPublishedByService(port: number): boolean {
    return [...this.#open.values()].some(
      ({ config, isEndpoint }) => !isEndpoint && getPortName(config) === `${port}/tcp`,
    );
  }

  /** Resolves when every port is either open or known to be unavailable. */
  async settled(): Promise<void> {
    while (this.#attempts.size > 0) await Promise.all(this.#attempts);
  }

  /** Opens and closes ports to match the changes, and updates each port's backends. */
  update(
    { whole, services, removed }: Omit<RoutingTableUpdate, "seen">,
    nodeId: string,
    reserved: readonly number[] = [],
  ): void {
    // A change can arrive during shutdown. A port opened then would keep the process alive.
    if (this.#disposed) return;
    const present = new Set(services.map(({ id }) => id));
    const missing = whole ? [...this.#keys.keys(), ...this.#endpoints.keys()] : [];
    for (const id of [...removed, ...missing.filter((one) => !present.has(one))]) {
      this.#endpoints.delete(id);
      this.#publish(id, new Set());
    }
    for (const service of services) {
      if (service.endpoint === undefined) this.#updateService(service, service.ports, nodeId);
      else if (service.ports.length > 0 || this.#endpoints.has(service.id))
        this.#endpoints.set(service.id, service);
    }
    this.#updateEndpoints(nodeId, reserved);
  }

  /**
   * Opens the ports that endpoints request, except for ports that a service or the ingress proxy
   * uses. If several endpoints request the same port, the oldest endpoint gets it.
   */
  #updateEndpoints(nodeId: string, reserved: readonly number[]): void {
    const taken = new Set(reserved.map((port) => `${port}/tcp`));
    const isFree = (key: string): boolean =>
      !taken.has(key) && this.#open.get(key)?.isEndpoint !== false;
    const oldestFirst = [...this.#endpoints.values()].sort(
      (a, b) => (a.endpoint?.createIndex ?? 0) - (b.endpoint?.createIndex ?? 0),
    );
    for (const endpoint of oldestFirst) {
      const ports = endpoint.ports.filter((port) => isFree(getListenerKey(port)));
      for (const port of ports) taken.add(getListenerKey(port));
      this.#updateService(endpoint, ports, nodeId);
    }
  }

  #updateService(service: ServiceRoutingInfo, ports: readonly PortConfig[], nodeId: string): void {
    const { labels, endpoint } = service;
    const wanted = new Set<string>();
    const local = endpoint?.isLocalOnly ?? isPublishedLocally(labels);
    for (const port of ports) {
      const backends = getBackends(service, port, nodeId).filter(
        ({ isLocal }) => isLocal || !local,
      );
      if (port.Protocol === "sctp" || (local && backends.length === 0)) continue;
      const key = getListenerKey(port);
      wanted.add(key);
      const published = this.#getOrOpen(key, service, port);
      published.isLocal = local;
      published.drainMs = getDrainTimeoutMs(labels);
      const { route } = published;
      route.balancer.backends = backends;
      route.balancer.isSticky = endpoint?.isSticky ?? false;
      route.proxyProtocol = getProxyProtocol(labels);
    }
    this.#publish(service.id, wanted);
  }

  /**
   * Returns the routes that the kernel can forward. Ports that use the PROXY protocol are excluded,
   * because the agent must send the header. Endpoint ports and ports bound to a single address are
   * also excluded, because the iptables rules cannot express them.
   */
  kernelRoutes(only: "all" | "local"): readonly KernelRoute[] {
    const routes: KernelRoute[] = [];
    for (const { config, port, route, isLocal, isEndpoint, drainMs } of this.#open.values()) {
      if ((only === "local" && !isLocal) || port === undefined || route.proxyProtocol !== undefined)
        continue;
      if (isEndpoint || getListenHost(config) !== undefined) continue;
      routes.push({
        protocol: config.Protocol === "udp" ? "udp" : "tcp",
        port: config.PublishedPort ?? 0,
        backends: route.balancer.backends,
        isLocal,
        drainMs,
      });
    }
    return routes;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#disposed = true;
    for (const published of this.#open.values()) this.#close(published);
  }

  /**
   * Records a service's current ports and closes the ports that it no longer publishes. A port
   * stays open if another service has taken it over.
   */
  #publish(serviceId: string, keys: ReadonlySet<string>): void {
    for (const key of this.#keys.get(serviceId) ?? []) {
      const published = this.#open.get(key);
      if (!keys.has(key) && published?.serviceId === serviceId) this.#close(published);
    }
    if (keys.size === 0) this.#keys.delete(serviceId);
    else this.#keys.set(serviceId, keys);
  }

  /**
   * Returns the entry for a port, creating it if needed. A port that moved to another service is
   * reopened.
   */
  #getOrOpen(key: string, service: ServiceRoutingInfo, port: PortConfig): Published {
    const { id: serviceId, name, endpoint } = service;
    const known = this.#open.get(key);
    if (known?.serviceId === serviceId) return known;
    const route = {
      balancer: new RoundRobinBalancer(this.#options),
      metrics: createTrafficMetrics(this.#options.metrics, name),
      proxyProtocol: undefined,
    };
    const published: Published = {
      key,
      config: port,
      serviceId,
      isEndpoint: endpoint !== undefined,
      route,
      isLocal: false,
      drainMs: 0,
      port: undefined,
      error: "",
      retryTimer: undefined,
      closed: false,
    };
    if (known !== undefined) this.#close(known);
    this.#open.set(key, published);
    this.#tryOpen(published);
    return published;
  }

  #tryOpen(published: Published): void {
    const { logger, clock } = this.#options;
    const opening = this.#listen(published).then(async (port) => {
      if (published.closed) return port[Symbol.asyncDispose]();
      logger.info("Opened a published port", { port: published.key });
      published.port = port;
      published.error = "";
      this.#options.onOpen();
    });
    const forget = (): void => void this.#attempts.delete(attempt);
    const attempt = opening.then(forget, forget);
    this.#attempts.add(attempt);
    runInBackground(opening, (error) => {
      if (published.closed) return;
      if (published.error === "")
        logger.warn("Cannot open a published port on this node; trying again", {
          port: published.key,
          error: getErrorMessage(error),
        });
      published.error = getErrorMessage(error);
      published.retryTimer = clock.after(LISTEN_RETRY_MS, () => this.#tryOpen(published));
    });
  }

  async #listen({ route, config, isEndpoint }: Published): Promise<AsyncDisposable> {
    const { PublishedPort = 0, Protocol } = config;
    const only = getListenHost(config);
    // The agent's listeners are closed during a role change, and some open only on demand.
    const { agentPorts = [], optionalAgentPorts = [] } = this.#options;
    const isReserved =
      (only === undefined && agentPorts.includes(PublishedPort)) ||
      (isEndpoint && optionalAgentPorts.includes(PublishedPort));
    if (isReserved)
      throw new KvorumError("conflict", `port ${PublishedPort} is reserved for the agent`);
    let firstError: unknown;
    // A stub resolver on a loopback address, for example, makes the wildcard unavailable.
    const { hosts, nodeAddress } = this.#options;
    const fallback = isEndpoint && nodeAddress !== undefined ? [nodeAddress] : [];
    for (const host of only === undefined ? [...hosts, ...fallback] : [only]) {
      try {
        return await (Protocol === "udp" ? UdpPortProxy : TcpPortProxy).open(
          { host, port: PublishedPort },
          { ...this.#options, route },
        );
      } catch (error) {
        firstError ??= error;
      }
    }
    throw firstError;
  }

  #close(published: Published): void {
    published.closed = true;
    published.retryTimer?.[Symbol.dispose]();
    this.#open.delete(published.key);
    runInBackground(Promise.resolve(published.port?.[Symbol.asyncDispose]()), () => undefined);
  }
}

/** Returns a key such as `8080/tcp`, followed by the listen address if the port has one. */
function getListenerKey(port: PortConfig): string {
  const host = getListenHost(port);
  return host === undefined ? getPortName(port) : `${getPortName(port)} on ${host}`;
}

function getPortName({ PublishedPort, Protocol = "tcp" }: PortConfig): string {
  return `${PublishedPort}/${Protocol}`;
}

/** Returns the only address that a port listens on, or `undefined` for all addresses. */
function getListenHost({ HostIp }: PortConfig): string | undefined {
  return HostIp === "" || HostIp === "0.0.0.0" || HostIp === "::" ? undefined : HostIp;
}
