import { ALLOW_ALL } from "../../model/acl/index.ts";
import { ALLOW_ALL_ACL_SERVICE } from "./access.ts";
import { RequestAccessPolicy } from "./access-policy.ts";
import { PerClientLimiter } from "./client-limits.ts";
import type { HttpConfig, HttpOptions } from "./interfaces.ts";
import { RouteLatencyMetrics } from "./latency-metrics.ts";
import type { RouteContext } from "./route.ts";
import { HTTP_API_ROUTES } from "./routes/index.ts";
import type { ResponseOptions } from "./send.ts";
import { RouteTable } from "./table.ts";

/** State shared by all request handlers. */
export interface HttpContext {
  readonly routeContext: RouteContext;
  readonly table: RouteTable;
  readonly gate: RequestAccessPolicy;
  readonly clientLimits: PerClientLimiter;
  readonly timers: RouteLatencyMetrics;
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
  config,
  platform,
}: Omit<HttpOptions, "listenAddresses">): HttpContext {
  const labels = { version: config.version, pre_release: "" };
  platform.metrics.gauge("version", "Always 1; the label holds the Consul version", labels).set(1);
  const table = new RouteTable(HTTP_API_ROUTES);
  const clientLimits = new PerClientLimiter(config.clientLimits, platform);
  return {
    routeContext: {
      backend,
      agent,
      access,
      authorizer: ALLOW_ALL,
      callers,
      cache,
      config,
      platform,
      log: platform.log.logger.named("http"),
      routes: HTTP_API_ROUTES,
    },
    table,
    gate: new RequestAccessPolicy(config, clientLimits),
    clientLimits,
    timers: new RouteLatencyMetrics(table.endpoints, platform.metrics),
    responseOptions: { extraHeaders: extraHeaders(config) },
  };
}
