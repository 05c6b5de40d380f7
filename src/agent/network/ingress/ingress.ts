import { createServer } from "node:http";
import { createServer as createTlsServer, type Server as TlsServer } from "node:https";
import { createSecureContext, type SecureContext } from "node:tls";
import type { Logger } from "../../../lib/platform/index.ts";
import { getErrorMessage } from "../../../lib/util/errors.ts";
import type {
  IngressCertificate,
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
import { type HttpExchange, sendStatusResponse } from "./exchange.ts";
import { HttpRequestForwarder } from "./forwarder.ts";
import { parseRequestTarget } from "./headers.ts";
import { INGRESS_HTTP_SERVER_OPTIONS, IngressListener } from "./listener.ts";
import { listHostPatterns, RouteMatcher } from "./route-matcher.ts";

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
  #matcher = new RouteMatcher([]);
  #certificates: CertificateStore | undefined;

  constructor(options: IngressOptions) {
    this.#options = options;
    this.#forwarder = new HttpRequestForwarder(options.clock);
    this.#tlsServer = createTlsServer({
      ...INGRESS_HTTP_SERVER_OPTIONS,
      SNICallback: (name, done) => done(null, this.#certificates?.find(name)),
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

  #configure(config: IngressProxyConfig): void {
    this.#config = config;
    this.#matcher = new RouteMatcher(config.routes);
    const used = new Set(config.routes.map(({ backend }) => backend && getUpstreamKey(backend)));
    for (const key of this.#upstreams.keys()) if (!used.has(key)) this.#upstreams.delete(key);
    this.#certificates = new CertificateStore(config.certificates, this.#options.logger);
    const { fallback } = this.#certificates;
    if (fallback !== undefined)
      this.#tlsServer.setSecureContext({ cert: fallback.certificate, key: fallback.key });
  }

  #handle(exchange: HttpExchange): void {
    const { request, response, isUpgrade } = exchange;
    const target = parseRequestTarget(request);
    const route = target && this.#matcher.find(target.authority, target.path);
    if (target === undefined) sendStatusResponse(response, 400);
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

/** Selects a certificate by server name (SNI). */
class CertificateStore {
  /** The certificate for clients that send no known name, or `undefined` if none is valid. */
  readonly fallback: IngressCertificate | undefined;
  readonly #byHost = new Map<string, SecureContext>();

  /** Skips invalid certificates with a warning. */
  constructor(certificates: readonly IngressCertificate[], logger: Logger) {
    const valid: IngressCertificate[] = [];
    for (const entry of certificates) {
      try {
        const context = createSecureContext({ cert: entry.certificate, key: entry.key });
        for (const host of entry.hosts)
          if (!this.#byHost.has(host)) this.#byHost.set(host, context);
        valid.push(entry);
      } catch (error) {
        logger.warn("Ignoring a secret with an invalid certificate or key", {
          secret: entry.name,
          error: getErrorMessage(error),
        });
      }
    }
    this.fallback = valid.find(({ hosts }) => hosts.includes("")) ?? valid[0];
  }

  find(serverName: string): SecureContext | undefined {
    return listHostPatterns(serverName.toLowerCase())
      .map((pattern) => this.#byHost.get(pattern))
      .find(Boolean);
  }
}
