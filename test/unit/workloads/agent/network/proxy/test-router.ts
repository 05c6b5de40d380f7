import { createRealPlatform } from "../../../../../../src/lib/platform/index.ts";
import type { Scope } from "../../../../../../src/lib/util/scope.ts";
import type {
  EndpointRoutingInfo,
  IngressProxyConfig,
  RoutingTableUpdate,
  RoutingUpdateRequest,
  ServiceRoutingInfo,
  TaskRoutingInfo,
} from "../../../../../../src/model/workload/index.ts";
import { HttpIngressProxy } from "../../../../../../src/workloads/agent/network/ingress/index.ts";
import {
  TrafficRouter,
  type TrafficRouterOptions,
} from "../../../../../../src/workloads/agent/network/proxy/index.ts";
import { TickingClock } from "../../../../../support/ticking-clock.ts";
import { until } from "../../../../../support/until.ts";

export const HTTP_PORT = 8080;
export const HTTPS_PORT = 8443;

/** Builds a task that serves port 80 of an endpoint at `host` and `port`. */
export function buildTask(name: string, host: string, port: number): TaskRoutingInfo {
  const ports = [{ Protocol: "tcp", TargetPort: 80, PublishedPort: port }] as const;
  return { id: name, name, hostname: "", nodeId: "n1", host, ports, networks: [] };
}

/** Builds an endpoint with the port 80, named `http`. */
export function buildEndpoint(
  name: string,
  tasks: readonly TaskRoutingInfo[],
  {
    published = [],
    ...details
  }: Partial<EndpointRoutingInfo> & { published?: readonly number[] } = {},
): ServiceRoutingInfo {
  const endpoint: EndpointRoutingInfo = {
    createIndex: 1,
    networkId: "",
    address: "",
    externalName: "",
    ports: [{ name: "http", protocol: "tcp", port: 80 }],
    isLocalOnly: false,
    isSticky: false,
    ...details,
  };
  const ports = published.map((PublishedPort) => ({ TargetPort: 80, PublishedPort }));
  return { id: name, name, labels: {}, ports, virtualIps: [], tasks, endpoint };
}

/** A node's router that uses real sockets and receives its routing table from a fake leader. */
export class TestRouter {
  readonly log: string[] = [];
  readonly router: TrafficRouter;
  lastRequest: Omit<RoutingUpdateRequest, "nodeId"> | undefined;
  /** If true, requests to the leader fail. */
  isCutOff = false;
  #table: RoutingTableUpdate = { seen: "0", whole: true, services: [], removed: [] };
  #wake: () => void = () => undefined;

  constructor(scope: Scope, host: string, options: Partial<TrafficRouterOptions> = {}) {
    const platform = createRealPlatform(scope, {
      log: { level: "info", write: (line) => this.log.push(line) },
    });
    const clock = new TickingClock();
    scope.use(clock.start());
    this.router = scope.use(
      new TrafficRouter({
        ...platform,
        clock,
        logger: platform.log.logger,
        file: "",
        hosts: [host],
        firewall: undefined,
        ingress: {
          ports: { http: HTTP_PORT, https: HTTPS_PORT },
          load: async (ingressOptions) =>
            new HttpIngressProxy({ ...ingressOptions, routeSettleMs: 0 }),
        },
        ...options,
      }),
    );
    scope.use(this.router.follow({ nodeId: "n1", changes: (request) => this.#poll(request) }));
  }

  /** Replaces the routing table and waits until the node has acknowledged it. */
  async set(
    services: readonly ServiceRoutingInfo[],
    ingress: Partial<IngressProxyConfig> = {},
  ): Promise<void> {
    const seen = String(Number(this.#table.seen) + 1);
    const full = { routes: [], certificates: [], ...ingress };
    this.#table = { seen, whole: true, services, removed: [], ingress: full };
    this.#wake();
    await until("the node has applied the table", () => this.lastRequest?.seen === seen);
  }

  waitForLog(text: string): Promise<unknown> {
    return until(`the log has "${text}"`, () => this.log.some((line) => line.includes(text)));
  }

  async #poll(request: Omit<RoutingUpdateRequest, "nodeId">): Promise<RoutingTableUpdate> {
    if (this.isCutOff) throw new Error("no server is reachable");
    this.lastRequest = request;
    if (request.seen === this.#table.seen)
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
        setTimeout(resolve, request.waitMs).unref();
      });
    const { seen } = this.#table;
    return request.seen === seen ? { seen, whole: false, services: [], removed: [] } : this.#table;
  }
}
