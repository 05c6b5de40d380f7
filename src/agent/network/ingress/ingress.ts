import { createServer } from "node:http";
import { createServer as createTlsServer, type Server as TlsServer } from "node:https";
import type {
  IngressProxyConfig,
  IngressRoute,
  ServiceRoutingInfo,
} from "../../../model/workload/index.ts";
import {
  getRouteBackends,
  type IngressOptions,
  type IngressProxy,
  type IngressState,
  RoundRobinBalancer,
} from "../proxy/index.ts";
import { CertificateStore } from "./certificates.ts";
import { findChallengeResponse } from "./challenges.ts";
import { type HttpExchange, sendStatusResponse } from "./exchange.ts";
import { HttpRequestForwarder } from "./forwarder.ts";
import { parseRequestTarget } from "./headers.ts";
import { INGRESS_HTTP_SERVER_OPTIONS, IngressListener } from "./listener.ts";
import { RouteMatcher } from "./route-matcher.ts";

/** The tasks behind one port of a service or endpoint. */
interface Upstream {
  readonly balancer: RoundRobinBalancer;
  /** The routing table entry that the balancer's tasks were taken from. */
  service: ServiceRoutingInfo | undefined;
}

/** Routes HTTP and HTTPS requests to tasks by host and path. */
export class HttpIngressProxy implements IngressProxy {
  readonly #options: IngressOptions;
  readonly #forwarder: HttpRequestForwarder;
  readonly #tlsServer: TlsServer;
  readonly #http: IngressListener;
  readonly #https: IngressListener;
  /** Upstreams by backend ID and port. They are created on first use. */
  readonly #upstreams = new Map<string, Upstream>();
  #config: IngressProxyConfig | undefined;
  #configuring: Promise<void> | undefined;
  #isDisposed = false;
  #matcher = new RouteMatcher([]);
  readonly #certificates: CertificateStore;

  constructor(options: IngressOptions) {
    this.#options = options;
    this.#forwarder = new HttpRequestForwarder(options.clock);
    this.#certificates = new CertificateStore(options.logger);
    this.#tlsServer = createTlsServer({
      ...INGRESS_HTTP_SERVER_OPTIONS,
      SNICallback: (name, done) => done(null, this.#certificates.find(name)),
    });
    const common = { ...options, onRequest: (exchange: HttpExchange) => this.#handle(exchange) };
    const { http, https } = options.ports;
    this.#http = new IngressListener(createServer(INGRESS_HTTP_SERVER_OPTIONS), {
      ...common,
      port: http,
    });
    this.#https = new IngressListener(this.#tlsServer, { ...common, port: https });
  }

  get activeTasks(): Iterable<string> {
    return this.#forwarder.activeTasks;
  }

  async update({ config, openPorts }: IngressState): Promise<void> {
    if (config !== this.#config) this.#configuring = this.#configure(config);
    await this.#configuring;
    if (this.#isDisposed) return;
    const { http, https } = this.#options.ports;
    await Promise.all([
      this.#http.setOpen(openPorts.includes(http)),
      this.#https.setOpen(openPorts.includes(https)),
    ]);
  }

  [Symbol.dispose](): void {
    this.#isDisposed = true;
    for (const part of [this.#http, this.#https, this.#forwarder]) part[Symbol.dispose]();
  }

  async #configure(config: IngressProxyConfig): Promise<void> {
    this.#config = config;
    this.#matcher = new RouteMatcher(config.routes);
    const used = new Set(config.routes.map(({ backend }) => backend && getUpstreamKey(backend)));
    for (const key of this.#upstreams.keys()) if (!used.has(key)) this.#upstreams.delete(key);
    await this.#certificates.configure(config);
    this.#tlsServer.setSecureContext(this.#certificates.serverOptions);
  }

  #handle(exchange: HttpExchange): void {
    const { request, response, isUpgrade } = exchange;
    const target = parseRequestTarget(request);
    const route = target && this.#matcher.find(target.authority, target.path);
    const challenge = target && this.#config && findChallengeResponse(this.#config, target);
    if (target === undefined) sendStatusResponse(response, 400);
    else if (challenge !== undefined) response.end(challenge);
    else if (route === undefined) sendStatusResponse(response, 404);
    else if (route.backend === undefined) sendStatusResponse(response, 503);
    else {
      const balancer = this.#getBalancer(route.backend);
      this.#forwarder.forward({ request, response, isUpgrade, target, balancer });
    }
  }

  /** Returns a backend's balancer, with the tasks that the routing table lists now. */
  #getBalancer(backend: NonNullable<IngressRoute["backend"]>): RoundRobinBalancer {
    const key = getUpstreamKey(backend);
    let upstream = this.#upstreams.get(key);
    if (upstream === undefined) {
      upstream = { balancer: new RoundRobinBalancer(this.#options), service: undefined };
      this.#upstreams.set(key, upstream);
    }
    const service = this.#options.findService(backend.id);
    if (service !== upstream.service) {
      upstream.service = service;
      upstream.balancer.backends = service ? getRouteBackends(service, backend.port) : [];
      upstream.balancer.isSticky = service?.endpoint?.isSticky ?? false;
    }
    return upstream.balancer;
  }
}

function getUpstreamKey({ id, port }: NonNullable<IngressRoute["backend"]>): string {
  return `${id}:${port}`;
}
