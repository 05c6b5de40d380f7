import { METHODS } from "node:http";
import Router, { type RouterMiddleware } from "@koa/router";
import type { Middleware } from "koa";
import { assert } from "../../lib/util/assert.ts";
import { enableHalfOpenProbes } from "./connections/half-open.ts";
import type { HttpContext } from "./context.ts";
import { dispatchApiRequest, handleRequestError } from "./dispatch.ts";
import { QueryParams } from "./query.ts";
import { HttpApiRequest, NodeHttpTransportInfo } from "./request.ts";
import { recordRequest } from "./request-log.ts";
import { recordOutcome } from "./request-outcomes.ts";
import type { ResolvedTarget } from "./resolve.ts";
import { appendHeaders, setResponse, setRouteResponse } from "./responses/send.ts";
import type { HttpEndpoint } from "./table.ts";

/** The values that middleware stores in `ctx.state`. */
export interface RequestState {
  target: Extract<ResolvedTarget, { readonly kind: "endpoint" | "other" }>;
}

/**
 * Creates the middleware that routes API requests. A router tests all of its routes against every
 * request, so for speed each API section, such as `/v1/kv`, has its own router. Creating all of them
 * would slow the agent's startup, so each is created at its first request.
 */
export function createApiRouterMiddleware(context: HttpContext): RouterMiddleware<RequestState> {
  const { endpoints } = context.table;
  const routers = new Map<string, RouterMiddleware<RequestState>>();
  for (const section of new Set(endpoints.map(({ pattern }) => getSection(pattern)))) {
    const members = endpoints.filter(({ pattern }) => getSection(pattern) === section);
    let route: RouterMiddleware<RequestState> | undefined;
    routers.set(section, (ctx, next) => {
      route ??= createRouter(members, context).routes();
      return route(ctx, next);
    });
  }
  return (ctx, next) => {
    const route = routers.get(getSection(ctx.state.target.path));
    return route === undefined ? next() : route(ctx, next);
  };
}

/** Returns the first two segments of a path. */
function getSection(path: string): string {
  const end = path.indexOf("/", path.indexOf("/", 1) + 1);
  return end <= 0 ? path : path.slice(0, end);
}

function createRouter(
  endpoints: readonly HttpEndpoint[],
  context: HttpContext,
): Router<RequestState> {
  const router = new Router<RequestState>({ sensitive: true, strict: true });
  // The first matching route handles the request, so the most specific ones come first.
  for (const endpoint of endpoints.toSorted((a, b) => b.pattern.length - a.pattern.length)) {
    const path = endpoint.subtree ? `${endpoint.pattern}{*rest}` : endpoint.pattern;
    // Register every HTTP method, so that `dispatchApiRequest` can apply the access rules before it
    // responds with 405.
    router.register(path, METHODS, handleCall(endpoint, context));
  }
  return router;
}

/**
 * Returns one middleware that does all of a route's work. A chain would be slower, because the
 * router composes it again for each request.
 */
function handleCall(endpoint: HttpEndpoint, context: HttpContext): Middleware<RequestState> {
  const { routeContext, gate, responseOptions } = context;
  return async (ctx) => {
    const { target } = ctx.state;
    assert(target.kind === "endpoint", "the router and the route table match the same paths");
    const query = QueryParams.parse(target.rawQuery);
    if (query === undefined) {
      appendHeaders(ctx, ["Vary", "Accept-Encoding", ...responseOptions.extraHeaders]);
      return setResponse(ctx, 500);
    }
    const call = new HttpApiRequest(
      { path: target.path, rest: target.rest, query },
      new NodeHttpTransportInfo(ctx.req, ctx.res),
    );
    const startedAt = routeContext.platform.clock.now();
    enableHalfOpenProbes(ctx.res);
    const response = await dispatchApiRequest(endpoint, call, ctx.req, routeContext, gate);
    recordOutcome(endpoint.byMethod.get(call.method), call, startedAt, context);
    const pretty = routeContext.config.alwaysPretty || call.query.has("pretty");
    try {
      await setRouteResponse(ctx, response, pretty, context);
    } catch (error) {
      // Serialization can fail, for example if the indented JSON exceeds the maximum string length.
      const failure = handleRequestError(error, call, routeContext);
      if (ctx.headerSent) ctx.res.destroy();
      else await setRouteResponse(ctx, failure, pretty, context);
    }
    recordRequest(endpoint, call, { status: ctx.status, body: response.body }, startedAt, context);
  };
}
