import type {
  IngressProxyConfig,
  IngressRoute,
  RoutingTableUpdate,
  ServiceRoutingInfo,
} from "../../../model/workload/index.ts";
import type { ProxyBackend } from "./balancer.ts";
import { EMPTY_PROXY_STATE, type IngressPorts, type ProxyState } from "./interfaces.ts";
import { getBackends, type RoutingTable } from "./table.ts";

const NO_ROUTES = EMPTY_PROXY_STATE.ingress.config;

/** Holds the cluster's HTTP routes, and derives the ports, networks and services that they need. */
export class IngressController {
  readonly #ports: IngressPorts;
  readonly #table: RoutingTable;
  #config: IngressProxyConfig = NO_ROUTES;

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
    if (this.ports.length === 0) return [];
    return this.routes.flatMap(({ backend }) => {
      const service = backend && this.#table.get(backend.id);
      return (backend && service && findRouteNetwork(service, backend.port)) ?? [];
    });
  }

  setConfig({ whole, ingress }: Pick<RoutingTableUpdate, "whole" | "ingress">): void {
    this.#config = ingress ?? (whole ? NO_ROUTES : this.#config);
  }

  /** Returns the proxy's state for the routes. A port that a service publishes stays closed. */
  getState(isPublished: (port: number) => boolean): Pick<ProxyState, "ingress" | "services"> {
    const services = new Map<string, ServiceRoutingInfo>();
    for (const { backend } of this.routes) {
      const service = backend && this.#table.get(backend.id);
      if (service !== undefined) services.set(service.id, service);
    }
    const openPorts = this.ports.filter((port) => !isPublished(port));
    return { services, ingress: { config: this.#config, openPorts } };
  }
}

/**
 * Returns the backends of a route. Each backend uses its task's host port if there is one, and
 * otherwise the task's overlay address.
 */
export function getRouteBackends(
  service: ServiceRoutingInfo,
  port: number,
): readonly ProxyBackend[] {
  const mapped = getBackends(service, { TargetPort: port, Protocol: "tcp" }, "");
  const mappedIds = new Set(mapped.map(({ taskId }) => taskId));
  const networkId = findRouteNetwork(service, port);
  const direct = service.tasks.flatMap(({ id, networks }) => {
    const { addresses = [] } = networks.find((one) => one.networkId === networkId) ?? {};
    const host = addresses.find((address) => !address.includes(":"))?.split("/")[0];
    return host === undefined || mappedIds.has(id)
      ? []
      : [{ taskId: id, host, port, isLocal: false }];
  });
  return [...mapped, ...direct];
}

/**
 * Returns the ID of the overlay network that the ingress proxy must join to reach a service's port.
 * Returns `undefined` for an endpoint or a published port.
 */
function findRouteNetwork(
  { endpoint, ports, virtualIps, tasks }: ServiceRoutingInfo,
  port: number,
): string | undefined {
  const isPublished = ports.some(
    ({ TargetPort, Protocol = "tcp" }) => TargetPort === port && Protocol === "tcp",
  );
  if (endpoint !== undefined || isPublished) return undefined;
  const first = virtualIps[0] ?? tasks[0]?.networks.find(({ addresses }) => addresses.length > 0);
  return first?.networkId;
}
