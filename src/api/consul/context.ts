import { type Histogram, type Metrics, SaturationLog } from "../../lib/platform/index.ts";
import { ALLOW_ALL } from "../../model/acl/index.ts";
import { ALLOW_ALL_ACL_SERVICE } from "./access.ts";
import { RequestAccessPolicy } from "./access-policy.ts";
import { PerClientLimiter } from "./connections/client-limits.ts";
import { getLatencyMetricName } from "./dispatch.ts";
import type { HttpConfig, HttpOptions } from "./interfaces.ts";
import type { ResponseOptions } from "./responses/send.ts";
import type { Route, RouteContext } from "./route.ts";
import { HTTP_API_ROUTES } from "./routes/index.ts";
import { type HttpEndpoint, RouteTable } from "./table.ts";
import { WriteQueue } from "./write-queue.ts";

export interface RouteReplacement {
  /** Returns the routes to serve. */
  readonly replaceRoutes?: ((context: RouteContext) => readonly Route[]) | undefined;
}

/** State shared by all request handlers. */
export interface HttpContext {
  readonly routeContext: RouteContext;
  readonly table: RouteTable;
  readonly gate: RequestAccessPolicy;
  readonly clientLimits: PerClientLimiter;
  readonly outcomes: HttpOptions["outcomes"];
  readonly timers: RouteLatencyMetrics;
  readonly saturation: SaturationLog;
  readonly responseOptions: ResponseOptions;
}

/** Returns the headers added to every API response, as alternating names and values. */
function extraHeaders({
  responseHeaders,
  translateWanAddrs,
  aclPolicies,
}: HttpConfig): readonly string[] {
  return [
    ...Object.entries(responseHeaders).flat(),
    ...(aclPolicies === undefined ? [] : ["X-Consul-Default-Acl-Policy", aclPolicies.default]),
    ...(translateWanAddrs ? ["X-Consul-Translate-Addresses", "true"] : []),
  ];
}

/**
 * Creates the shared context. Throws an error with code `config` if a configured CIDR block is
 * invalid.
 */
export function createHttpContext({
  backend,
  agent,
  access = ALLOW_ALL_ACL_SERVICE,
  callers,
  cache,
  consumers,
  config,
  platform,
  outcomes,
  replaceRoutes,
}: Omit<HttpOptions, "listenAddresses"> & RouteReplacement): HttpContext {
  const labels = { version: config.version, pre_release: "" };
  platform.metrics.gauge("version", "Always 1; the label holds the Consul version", labels).set(1);
  const clientLimits = new PerClientLimiter(config.clientLimits, platform, outcomes);
  const routeContext: RouteContext = {
    backend,
    agent,
    access,
    authorizer: ALLOW_ALL,
    callers,
    cache,
    consumers,
    config,
    platform,
    log: platform.log.logger.named("http"),
    clientLimits,
    routes: HTTP_API_ROUTES,
    writes: new WriteQueue(platform.clock, config.datacenter),
  };
  const table = new RouteTable(replaceRoutes?.(routeContext) ?? HTTP_API_ROUTES);
  return {
    routeContext,
    table,
    gate: new RequestAccessPolicy(config, clientLimits),
    clientLimits,
    outcomes,
    timers: new RouteLatencyMetrics(table.endpoints, platform.metrics),
    saturation: new SaturationLog(routeContext.log, platform.clock),
    responseOptions: { extraHeaders: extraHeaders(config) },
  };
}

/**
 * Latency histograms for all routes. The legacy per-route metrics, such as `http.GET.v1.kv._`, are
 * registered at startup. Current Consul reports a single `api.http` metric with route labels, and
 * each of those series is registered on first use.
 */
class RouteLatencyMetrics {
  readonly #byEndpoint = new Map<HttpEndpoint, ReadonlyMap<string, Histogram>>();
  /** Maps each route's histogram to its `api.http` series. */
  readonly #labeled = new Map<Histogram, Histogram>();
  readonly #metrics: Metrics;

  constructor(endpoints: readonly HttpEndpoint[], metrics: Metrics) {
    this.#metrics = metrics;
    for (const endpoint of endpoints) {
      const timers = [...endpoint.byMethod.values()].map((route): [string, Histogram] => [
        route.method,
        metrics.histogram(
          getLatencyMetricName(endpoint, route),
          `Latency of ${route.method} ${route.path} in milliseconds, including time spent blocking`,
        ),
      ]);
      this.#byEndpoint.set(endpoint, new Map(timers));
    }
  }

  observe(endpoint: HttpEndpoint, method: string, ms: number): void {
    const histogram = this.#byEndpoint.get(endpoint)?.get(method);
    if (histogram === undefined) return;
    histogram.observe(ms);
    let labeled = this.#labeled.get(histogram);
    if (labeled === undefined) {
      const labels = { method, path: endpoint.pattern.slice(1).replaceAll("/", "_") };
      labeled = this.#metrics.histogram("api.http", "HTTP request latency in milliseconds", labels);
      this.#labeled.set(histogram, labeled);
    }
    labeled.observe(ms);
  }
}
