import type {
  IngressProxyConfig,
  IngressRoute,
  RoutingTableUpdate,
  ServiceRoutingInfo,
  TaskRoutingInfo,
} from "../../../../model/workload/index.ts";
import type { ProxyBackend } from "./balancer.ts";
import { EMPTY_PROXY_STATE, type IngressPorts, type ProxyState } from "./interfaces.ts";
import { getBackends, type RoutingTable } from "./table.ts";

const NO_ROUTES = EMPTY_PROXY_STATE.ingress.config;

interface OverlayTarget {
  readonly taskId: string;
  readonly networkId: string;
  readonly host: string;
  readonly mayBeLost: boolean | undefined;
}

/** Holds the cluster's HTTP routes, and derives the ports, networks and services that they need. */
export class IngressController {
  readonly #ports: IngressPorts;
  readonly #table: RoutingTable;
  #config: IngressProxyConfig = NO_ROUTES;
  /** The network through which the proxy reaches each task, including the draining ones. */
  readonly #taskNetworks = new Map<string, string>();

  constructor(ports: IngressPorts, table: RoutingTable) {
    this.#ports = ports;
    this.#table = table;
  }

  get routes(): readonly IngressRoute[] {
    return this.#config.routes;
  }

  get httpsHosts(): readonly string[] | undefined {
    return this.#config.httpsHosts;
  }

  /** The TCP ports that the current routes need. */
  get ports(): readonly number[] {
    const { routes, certificates, needsTls } = this.#config;
    if (routes.length === 0) return [];
    const { http, https } = this.#ports;
    const hasTls = certificates.length > 0 || needsTls === true;
    return (hasTls ? [http, https] : [http]).filter((port) => port > 0);
  }

  /** IDs of the networks that the node must join to reach the services behind routes. */
  get networkIds(): readonly string[] {
    // The connections of the last route still need their networks, or they would never see a close.
    if (this.routes.length > 0 && this.ports.length === 0) return [];
    const upcoming = this.routes.flatMap(({ backend }) => {
      const service = backend && this.#table.get(backend.id);
      return (backend && service && findRouteNetwork(service, backend.port)) ?? [];
    });
    return [...new Set([...upcoming, ...this.#taskNetworks.values()])];
  }

  /** Applies an update that the routing table already contains. */
  setConfig({ whole, ingress }: Pick<RoutingTableUpdate, "whole" | "ingress">): void {
    const isFirst = !whole && ingress !== undefined && this.routes.length === 0;
    if (isFirst) this.#config = { ...ingress, isFirst };
    else this.#config = ingress ?? (whole ? NO_ROUTES : this.#config);
    for (const taskId of this.#taskNetworks.keys())
      if (this.#table.has(taskId)) this.#taskNetworks.delete(taskId);
    for (const { backend } of this.routes) {
      const service = backend && this.#table.get(backend.id);
      if (backend === undefined || service === undefined) continue;
      for (const { taskId, networkId } of listOverlayTargets(service, backend.port))
        this.#taskNetworks.set(taskId, networkId);
    }
  }

  /** Forgets the removed tasks that are not in `busy`. Returns whether `networkIds` may differ. */
  releaseDrainedTasks(busy: readonly string[]): boolean {
    const before = this.#taskNetworks.size;
    for (const taskId of this.#taskNetworks.keys())
      if (!this.#table.has(taskId) && !busy.includes(taskId)) this.#taskNetworks.delete(taskId);
    return this.#taskNetworks.size < before;
  }

  /** Returns the proxy's state for the routes. A port for which `staysClosed` holds is omitted. */
  getState(staysClosed: (port: number) => boolean): Pick<ProxyState, "ingress" | "services"> {
    const services = new Map<string, ServiceRoutingInfo>();
    for (const { backend } of this.routes) {
      const service = backend && this.#table.get(backend.id);
      if (service !== undefined) services.set(service.id, service);
    }
    const openPorts = this.ports.filter((port) => !staysClosed(port));
    return { services, ingress: { config: this.#config, openPorts } };
  }
}

/**
 * Returns the backends of a route. An outdated task falls back to the route's previous port. The
 * current port goes first, because the task's label may have been wrong from the start.
 */
export function getRouteBackends(
  service: ServiceRoutingInfo,
  port: number,
): readonly ProxyBackend[] {
  const backends = new Map(listPortBackends(service, port).map((one) => [one.taskId, one]));
  for (const task of service.tasks) {
    const moved = task.previousRoutePorts?.find((one) => one.port === port);
    const fallback = moved && listPortBackends({ ...service, tasks: [task] }, moved.previous)[0];
    const current = backends.get(task.id);
    if (fallback !== undefined)
      backends.set(task.id, current ? { ...current, fallback } : fallback);
    const backend = backends.get(task.id);
    if (backend !== undefined && task.revision !== undefined)
      backends.set(task.id, { ...backend, revision: task.revision });
  }
  return [...backends.values()];
}

/**
 * Returns the backends of a port. Each backend uses its task's host port if there is one, and
 * otherwise the task's overlay address.
 */
function listPortBackends(service: ServiceRoutingInfo, port: number): readonly ProxyBackend[] {
  const mapped = getBackends(service, { TargetPort: port, Protocol: "tcp" }, "");
  const direct = listOverlayTargets(service, port).map(({ taskId, host, mayBeLost }) => ({
    taskId,
    host,
    port,
    isLocal: false,
    ...(mayBeLost && { mayBeLost }),
  }));
  return [...mapped, ...direct];
}

/**
 * Lists the tasks without a host port for a route, each on its own first network. During an update,
 * a task's networks and ports can differ from those of its service.
 */
function listOverlayTargets(service: ServiceRoutingInfo, port: number): readonly OverlayTarget[] {
  if (service.endpoint !== undefined) return [];
  const mapped = getBackends(service, { TargetPort: port, Protocol: "tcp" }, "");
  const mappedIds = new Set(mapped.map(({ taskId }) => taskId));
  return service.tasks
    .filter(({ id }) => !mappedIds.has(id))
    .flatMap((task) => findOverlayTarget(task) ?? []);
}

function findOverlayTarget({
  id,
  networks,
  mayBeLost,
}: TaskRoutingInfo): OverlayTarget | undefined {
  for (const { networkId, addresses } of networks) {
    const host = addresses.find((address) => !address.includes(":"))?.split("/")[0];
    if (host !== undefined) return { taskId: id, networkId, host, mayBeLost };
  }
  return undefined;
}

/**
 * Returns the ID of the overlay network on which a service's next tasks will serve a port, so that
 * the node can join it in advance. Returns `undefined` for an endpoint or a published port.
 */
function findRouteNetwork(
  { endpoint, ports, virtualIps }: ServiceRoutingInfo,
  port: number,
): string | undefined {
  const isPublished = ports.some(
    ({ TargetPort, Protocol = "tcp" }) => TargetPort === port && Protocol === "tcp",
  );
  if (endpoint !== undefined || isPublished) return undefined;
  return virtualIps[0]?.networkId;
}
