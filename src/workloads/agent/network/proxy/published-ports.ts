import type { Logger } from "../../../../lib/platform/index.ts";
import { deepEqual } from "../../../../lib/util/deep-equal.ts";
import {
  getServiceOptions,
  type PortConfig,
  type RestrictedPortConfig,
  type RoutingTableUpdate,
  type ServiceRoutingInfo,
} from "../../../../model/workload/index.ts";
import type { ProxyStatus, PublishedPort } from "./interfaces.ts";
import type { KernelRoute } from "./kernel-rules.ts";
import { getDrainTimeoutMs } from "./labels.ts";
import { getBackends } from "./table.ts";

export interface PublishedPortPlannerOptions {
  readonly logger: Logger;
  /** Candidate listen addresses for published ports. The first one that can be bound is used. */
  readonly hosts: readonly string[];
  /** Port numbers that the agent uses in any of its roles. They are never published. */
  readonly agentPorts?: readonly number[];
  /** Ports of features that may never be used. A service may publish them, but no endpoint. */
  readonly optionalAgentPorts?: readonly number[];
  /** The address on which an endpoint's port listens if it is taken on all of `hosts`. */
  readonly nodeAddress?: string;
}

type RequestedPort = PortConfig | RestrictedPortConfig;

/** The owner and the settings of a port. */
interface PortAssignment {
  readonly config: PortConfig;
  readonly serviceId: string;
  readonly isEndpoint: boolean;
  readonly isLocal: boolean;
  /** Whether the port is an endpoint's, and asks for the kernel to forward it to local pods. */
  readonly isDirect: boolean;
  readonly drainMs: number;
  /** Whether the port belongs to the agent, so that it must stay closed. */
  readonly isReserved: boolean;
  readonly published: PublishedPort;
}

/** Decides which published ports this node opens, and which tasks are behind each one. */
export class PublishedPortPlanner {
  readonly #options: PublishedPortPlannerOptions;
  readonly #assignments = new Map<string, PortAssignment>();
  /** Keys of the assigned ports, by service ID. */
  readonly #keys = new Map<string, ReadonlySet<string>>();
  /** The endpoints that request ports, by ID. */
  readonly #endpoints = new Map<string, ServiceRoutingInfo>();
  /** The endpoints that the leader has given ports, by port key. */
  readonly #holders = new Map<string, ServiceRoutingInfo>();

  constructor(options: PublishedPortPlannerOptions) {
    this.#options = options;
  }

  /** Whether `listKernelRoutes` needs the pods' addresses on the gateway bridge. */
  get needsPodGateways(): boolean {
    return [...this.#assignments.values()].some(({ isDirect }) => isDirect);
  }

  /** Returns the ports that the proxy must open, by key. */
  listPorts(): ReadonlyMap<string, PublishedPort> {
    const ports = new Map<string, PublishedPort>();
    for (const [key, { isReserved, published }] of this.#assignments)
      if (!isReserved) ports.set(key, published);
    return ports;
  }

  /** Returns error messages for the ports that are not open, keyed by port, such as `8080/tcp`. */
  listErrors(results: ProxyStatus["ports"]): Readonly<Record<string, string>> {
    const errors: Record<string, string> = {};
    for (const [key, { config, isReserved }] of this.#assignments) {
      const error = isReserved ? describeReservation(config) : results[key];
      if (error !== undefined && error !== "") errors[getPortName(config)] = error;
    }
    return errors;
  }

  /** Returns the name of the service or endpoint that keeps a TCP port from the ingress proxy. */
  findPublisher(port: number): string | undefined {
    const holder = this.#holders.get(`${port}/tcp`);
    if (holder !== undefined) return holder.name;
    return [...this.#assignments.values()].find(
      ({ config, isEndpoint }) => !isEndpoint && getPortName(config) === `${port}/tcp`,
    )?.published.serviceName;
  }

  /**
   * Returns an error message for each port of the HTTP routes that a service has taken. The keys
   * differ from those of `listErrors`, because the port is open for that service.
   */
  listIngressErrors(ports: readonly number[]): Readonly<Record<string, string>> {
    const errors: Record<string, string> = {};
    for (const port of ports) {
      const name = this.findPublisher(port);
      if (name !== undefined)
        errors[`${port}/http`] =
          `service ${name} publishes this port, so HTTP routes are not served on it. Publish another port, or give the service a route`;
    }
    return errors;
  }

  /** Assigns ports to match the changes, and updates each port's backends. */
  update(
    { whole, services, removed }: Omit<RoutingTableUpdate, "seen">,
    nodeId: string,
    reserved: readonly number[] = [],
  ): void {
    const present = new Set(services.map(({ id }) => id));
    const missing = whole ? [...this.#keys.keys(), ...this.#endpoints.keys()] : [];
    for (const id of [...removed, ...missing.filter((one) => !present.has(one))]) {
      this.#endpoints.delete(id);
      this.#publish(id, new Set());
    }
    for (const service of services) {
      if (service.endpoint === undefined) this.#updateService(service, service.ports, nodeId);
      else if (listRequestedPorts(service).length > 0 || this.#endpoints.has(service.id))
        this.#endpoints.set(service.id, service);
    }
    this.#updateEndpoints(nodeId, reserved);
  }

  /**
   * Assigns the ports that endpoints request, except for those of services. A port goes to its
   * holder, or else to the ingress proxy, or else to the oldest endpoint.
   */
  #updateEndpoints(nodeId: string, reserved: readonly number[]): void {
    const taken = new Set(reserved.map((port) => `${port}/tcp`));
    this.#holders.clear();
    for (const service of this.#endpoints.values())
      for (const { Port, PrecedesRoutes } of service.endpoint?.heldPorts ?? [])
        if (PrecedesRoutes || !taken.has(Port)) this.#holders.set(Port, service);
    const isFree = (key: string, endpoint: ServiceRoutingInfo): boolean =>
      (this.#holders.has(key) ? this.#holders.get(key) === endpoint : !taken.has(key)) &&
      this.#assignments.get(key)?.isEndpoint !== false;
    const oldestFirst = [...this.#endpoints.values()].sort(
      (a, b) => (a.endpoint?.createIndex ?? 0) - (b.endpoint?.createIndex ?? 0),
    );
    for (const endpoint of oldestFirst) {
      const ports = listRequestedPorts(endpoint).filter((port) =>
        isFree(getListenerKey(port), endpoint),
      );
      for (const port of ports) taken.add(getListenerKey(port));
      this.#updateService(endpoint, ports, nodeId);
    }
  }

  #updateService(
    service: ServiceRoutingInfo,
    ports: readonly RequestedPort[],
    nodeId: string,
  ): void {
    const { labels, endpoint } = service;
    const wanted = new Set<string>();
    const { publishLocally = false, proxyProtocol } = getServiceOptions(labels);
    const local = endpoint?.isLocalOnly ?? publishLocally;
    for (const port of ports) {
      const backends = getBackends(service, port, nodeId).filter(
        ({ isLocal }) => isLocal || !local,
      );
      if (port.Protocol === "sctp" || (local && backends.length === 0)) continue;
      const key = getListenerKey(port);
      wanted.add(key);
      const isEndpoint = endpoint !== undefined;
      this.#assign(key, {
        config: port,
        serviceId: service.id,
        isEndpoint,
        isLocal: local,
        isDirect: isEndpoint && local && publishLocally,
        drainMs: getDrainTimeoutMs(labels),
        isReserved: this.#isReserved(port, isEndpoint),
        published: {
          protocol: port.Protocol === "udp" ? "udp" : "tcp",
          port: port.PublishedPort ?? 0,
          hosts: this.#listHosts(port, isEndpoint),
          serviceName: service.name,
          upstream: `${service.id}:${port.TargetPort}`,
          backends,
          isSticky: endpoint?.isSticky ?? false,
          ...("Allow" in port && { allow: port.Allow }),
          proxyProtocol,
        },
      });
    }
    this.#publish(service.id, wanted);
  }

  /**
   * Returns the routes that the kernel can forward. Ports that use the PROXY protocol are excluded,
   * because the proxy must send the header. So are ports bound to a single address, and endpoint
   * ports that are not direct. `podGateways` maps pod addresses to those on the gateway bridge.
   */
  listKernelRoutes(
    only: "all" | "local",
    results: ProxyStatus["ports"],
    podGateways: ReadonlyMap<string, string>,
  ): readonly KernelRoute[] {
    const routes: KernelRoute[] = [];
    for (const [key, assignment] of this.#assignments) {
      const { config, published, isLocal, isEndpoint, isDirect, drainMs } = assignment;
      const { protocol, port, backends, proxyProtocol } = published;
      if ((only === "local" && !isLocal) || results[key] !== "" || proxyProtocol !== undefined)
        continue;
      if (isDirect) routes.push(...toDirectRoutes(assignment, podGateways));
      if (isEndpoint || getListenHost(config) !== undefined) continue;
      routes.push({ protocol, port, backends, isLocal, drainMs });
    }
    return routes;
  }

  /**
   * Records a service's current ports and releases the ports that it no longer publishes, unless
   * another service has taken them over.
   */
  #publish(serviceId: string, keys: ReadonlySet<string>): void {
    for (const key of this.#keys.get(serviceId) ?? [])
      if (!keys.has(key) && this.#assignments.get(key)?.serviceId === serviceId)
        this.#assignments.delete(key);
    if (keys.size === 0) this.#keys.delete(serviceId);
    else this.#keys.set(serviceId, keys);
  }

  #assign(key: string, assignment: PortAssignment): void {
    const previous = this.#assignments.get(key);
    // Keep the previous object, so that an unchanged port is not sent to the proxy again.
    if (deepEqual(previous, assignment)) return;
    this.#assignments.set(key, assignment);
    if (assignment.isReserved && previous?.isReserved !== true)
      this.#options.logger.warn("Cannot open a published port on this node", {
        port: key,
        error: describeReservation(assignment.config),
      });
  }

  /**
   * Reports whether a port belongs to the agent. Trying to bind it would not tell, because the
   * agent's listeners are closed while it restarts, and some open only on demand.
   */
  #isReserved(config: PortConfig, isEndpoint: boolean): boolean {
    const { agentPorts = [], optionalAgentPorts = [] } = this.#options;
    const port = config.PublishedPort ?? 0;
    return (
      (getListenHost(config) === undefined && agentPorts.includes(port)) ||
      (isEndpoint && optionalAgentPorts.includes(port))
    );
  }

  #listHosts(config: PortConfig, isEndpoint: boolean): readonly string[] {
    const only = getListenHost(config);
    if (only !== undefined) return [only];
    // A stub resolver on a loopback address, for example, makes the wildcard unavailable.
    const { hosts, nodeAddress } = this.#options;
    return isEndpoint && nodeAddress !== undefined ? [...hosts, nodeAddress] : hosts;
  }
}

/**
 * Returns the route to the pods' addresses on the gateway bridge, through which their replies to an
 * outside client leave. Returns none if the proxy must serve the port.
 */
function toDirectRoutes(
  { published, drainMs }: PortAssignment,
  podGateways: ReadonlyMap<string, string>,
): readonly KernelRoute[] {
  const { protocol, port, allow, isSticky } = published;
  const backends = published.backends.flatMap((backend) => {
    const host = podGateways.get(backend.host);
    return host === undefined ? [] : [{ ...backend, host }];
  });
  if (backends.length === 0 || (isSticky && backends.length > 1)) return [];
  return [{ protocol, port, backends, allow, drainMs, isLocal: true, isDirect: true }];
}

function listRequestedPorts({ ports, endpoint }: ServiceRoutingInfo): readonly RequestedPort[] {
  return endpoint?.restrictedPorts === undefined ? ports : [...ports, ...endpoint.restrictedPorts];
}

function describeReservation({ PublishedPort }: PortConfig): string {
  return `port ${PublishedPort} is reserved for the agent`;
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
