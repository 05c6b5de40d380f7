import { createServer } from "node:http";
import { createServer as createTlsServer, type Server as TlsServer } from "node:https";
import type { TrafficIngress, TrafficRoute, TrafficService } from "../../../model/index.ts";
import {
  Balancer,
  getRouteBackends,
  type IngressOptions,
  type IngressProxy,
  type IngressState,
} from "../proxy/index.ts";
import { CertificateStore } from "./certificates.ts";
import { type Exchange, sendStatus } from "./exchange.ts";
import { Forwarder } from "./forwarder.ts";
import { parseTarget } from "./headers.ts";
import { IngressListener, SERVER_OPTIONS } from "./listener.ts";
import { RouteMatcher } from "./route-matcher.ts";

/** The tasks behind one port of a service or endpoint. */
interface Upstream {
  readonly balancer: Balancer;
  /** The routing table entry that the balancer's tasks were taken from. */
  service: TrafficService | undefined;
}

/** Routes HTTP and HTTPS requests to tasks by host and path. */
export class Ingress implements IngressProxy {
  readonly #options: IngressOptions;
  readonly #forwarder: Forwarder;
  readonly #tlsServer: TlsServer;
  readonly #http: IngressListener;
  readonly #https: IngressListener;
  /** Upstreams by backend ID and port. They are created on first use. */
  readonly #upstreams = new Map<string, Upstream>();
  #config: TrafficIngress | undefined;
  #matcher = new RouteMatcher([]);
  #certificates: CertificateStore | undefined;

  constructor(options: IngressOptions) {
    this.#options = options;
    this.#forwarder = new Forwarder(options.clock);
    this.#tlsServer = createTlsServer({
      ...SERVER_OPTIONS,
      SNICallback: (name, done) => done(null, this.#certificates?.find(name)),
    });
    const common = { ...options, onRequest: (exchange: Exchange) => this.#handle(exchange) };
    const { http, https } = options.ports;
    this.#http = new IngressListener(createServer(SERVER_OPTIONS), { ...common, port: http });
    this.#https = new IngressListener(this.#tlsServer, { ...common, port: https });
  }

  get activeTasks(): Iterable<string> {
    return this.#forwarder.activeTasks;
  }

  async update({ config, openPorts }: IngressState): Promise<void> {
    if (config !== this.#config) this.#configure(config);
    const { http, https } = this.#options.ports;
    await Promise.all([
      this.#http.setOpen(openPorts.includes(http)),
      this.#https.setOpen(openPorts.includes(https) && this.#certificates?.fallback !== undefined),
    ]);
  }

  [Symbol.dispose](): void {
    for (const part of [this.#http, this.#https, this.#forwarder]) part[Symbol.dispose]();
  }

  #configure(config: TrafficIngress): void {
    this.#config = config;
    this.#matcher = new RouteMatcher(config.routes);
    const used = new Set(config.routes.map(({ backend }) => backend && getUpstreamKey(backend)));
    for (const key of this.#upstreams.keys()) if (!used.has(key)) this.#upstreams.delete(key);
    this.#certificates = new CertificateStore(config.certificates, this.#options.logger);
    const { fallback } = this.#certificates;
    if (fallback !== undefined)
      this.#tlsServer.setSecureContext({ cert: fallback.certificate, key: fallback.key });
  }

  #handle(exchange: Exchange): void {
    const { request, response, isUpgrade } = exchange;
    const target = parseTarget(request);
    const route = target && this.#matcher.find(target.authority, target.path);
    if (target === undefined) sendStatus(response, 400);
    else if (route === undefined) sendStatus(response, 404);
    else if (route.backend === undefined) sendStatus(response, 503);
    else {
      const balancer = this.#getBalancer(route.backend);
      this.#forwarder.forward({ request, response, isUpgrade, target, balancer });
    }
  }

  /** Returns a backend's balancer, with the tasks that the routing table lists now. */
  #getBalancer(backend: NonNullable<TrafficRoute["backend"]>): Balancer {
    const key = getUpstreamKey(backend);
    let upstream = this.#upstreams.get(key);
    if (upstream === undefined) {
      upstream = { balancer: new Balancer(this.#options), service: undefined };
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

function getUpstreamKey({ id, port }: NonNullable<TrafficRoute["backend"]>): string {
  return `${id}:${port}`;
}
