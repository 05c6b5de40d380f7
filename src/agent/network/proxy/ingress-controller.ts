import type {
  IngressProxyConfig,
  IngressRoute,
  RoutingTableUpdate,
  ServiceRoutingInfo,
} from "../../../model/workload/index.ts";
import type { ProxyBackend } from "./balancer.ts";
import type { IngressOptions, IngressProxy } from "./interfaces.ts";
import { getBackends } from "./table.ts";

const NO_ROUTES: IngressProxyConfig = { routes: [], certificates: [] };

/** Holds the cluster's HTTP routes, and loads the ingress proxy when the first route is added. */
export class IngressController implements Disposable {
  readonly #options: IngressOptions;
  readonly #load: ((options: IngressOptions) => Promise<IngressProxy>) | undefined;
  #config = NO_ROUTES;
  #loading: Promise<IngressProxy> | undefined;
  #proxy: IngressProxy | undefined;
  #disposed = false;

  constructor(
    options: IngressOptions,
    load: ((options: IngressOptions) => Promise<IngressProxy>) | undefined,
  ) {
    this.#options = options;
    this.#load = load;
  }

  get routes(): readonly IngressRoute[] {
    return this.#config.routes;
  }

  /** The TCP ports that the current routes need. */
  get ports(): readonly number[] {
    const { routes, certificates, needsTls } = this.#config;
    if (routes.length === 0) return [];
    const { http, https } = this.#options.ports;
    const hasTls = certificates.length > 0 || needsTls === true;
    return (hasTls ? [http, https] : [http]).filter((port) => port > 0);
  }

  /** IDs of the networks that the node must join to reach the services behind routes. */
  get networkIds(): readonly string[] {
    if (this.ports.length === 0) return [];
    return this.routes.flatMap(({ backend }) => {
      const service = backend && this.#options.findService(backend.id);
      return (backend && service && findRouteNetwork(service, backend.port)) ?? [];
    });
  }

  /** IDs of the tasks that have requests in progress. */
  get activeTasks(): readonly string[] {
    return [...(this.#proxy?.activeTasks ?? [])];
  }

  setConfig({ whole, ingress }: Pick<RoutingTableUpdate, "whole" | "ingress">): void {
    this.#config = ingress ?? (whole ? NO_ROUTES : this.#config);
  }

  /**
   * Applies the ingress configuration and opens the ingress ports, except for any port that a
   * service publishes.
   */
  async sync(isPublished: (port: number) => boolean): Promise<void> {
    if (this.ports.length > 0) this.#loading ??= this.#load?.(this.#options);
    this.#proxy = await this.#loading;
    if (this.#disposed) return;
    const openPorts = this.ports.filter((port) => !isPublished(port));
    await this.#proxy?.update({ config: this.#config, openPorts });
  }

  [Symbol.dispose](): void {
    this.#disposed = true;
    this.#proxy?.[Symbol.dispose]();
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
