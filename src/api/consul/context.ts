import { ALLOW_ALL } from "../../model/acl/index.ts";
import { OPEN_ACCESS } from "./access.ts";
import { ClientLimits } from "./client-limits.ts";
import { Gate } from "./gate.ts";
import type { HttpConfig, HttpOptions } from "./ports.ts";
import type { RouteContext } from "./route.ts";
import { ROUTES } from "./routes/index.ts";
import type { ResponseOptions } from "./send.ts";
import { RouteTable } from "./table.ts";
import { Timers } from "./timers.ts";

/** What all handlers share. */
export interface HttpContext {
  readonly routeContext: RouteContext;
  readonly table: RouteTable;
  readonly gate: Gate;
  readonly clientLimits: ClientLimits;
  readonly timers: Timers;
  readonly responseOptions: ResponseOptions;
}

/** Headers of every answer of an endpoint, name and value in turn. */
function extraHeaders({ responseHeaders, translateWanAddrs }: HttpConfig): readonly string[] {
  return [...Object.entries(responseHeaders).flat(), ...(translateWanAddrs ? ["X-Consul-Translate-Addresses", "true"] : [])];
}

/** Throws `config` when a network in the configuration cannot be read. */
export function httpContext({ backend, agent, access = OPEN_ACCESS, callers, cache, config, platform }: Omit<HttpOptions, "listenAddresses">): HttpContext {
  const table = new RouteTable(ROUTES);
  const clientLimits = new ClientLimits(config.clientLimits, platform);
  return {
    routeContext: { backend, agent, access, may: ALLOW_ALL, callers, cache, config, platform, log: platform.log.logger.named("http"), routes: ROUTES },
    table,
    gate: new Gate(config, clientLimits),
    clientLimits,
    timers: new Timers(table.endpoints, platform.metrics),
    responseOptions: { extraHeaders: extraHeaders(config) },
  };
}
