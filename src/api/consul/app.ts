import Koa, { type Middleware } from "koa";
import { crashOnBug } from "../../lib/util/assert.ts";
import { createApiRouterMiddleware, type RequestState } from "./api-router.ts";
import { rejectMalformedRequest } from "./connections/protocol-errors.ts";
import { validateRequestHeaders } from "./connections/validate-headers.ts";
import type { HttpContext } from "./context.ts";
import { resolveRequestTarget } from "./resolve.ts";
import { setRedirect, setResponse, writeResponseHeaders } from "./responses/send.ts";
import type { RouteTable } from "./table.ts";
import { createUiRouter } from "./ui-router.ts";

const URL_ORIGIN = /^[^/]*\/\/[^/?]*/;

/** Creates the Koa application that serves every request outside the fast path. */
export function createApp(context: HttpContext): Koa<RequestState> {
  const { config, log } = context.routeContext;
  const app = new Koa<RequestState>();
  app.use(async (ctx, next) => {
    await next();
    if (ctx.respond !== false) writeResponseHeaders(ctx.res, log);
  });
  app.use(validateRequest);
  app.use(resolveTarget(context.table));
  app.use(createApiRouterMiddleware(context));
  app.use(createUiRouter(config).routes());
  app.use((ctx) => setResponse(ctx, 404));
  app.on("error", (error: Error & { readonly headerSent?: boolean }) => {
    crashOnBug(error);
    // Do not log errors that occur after the headers were sent, because Koa also emits an error
    // when a client disconnects mid-response.
    if (error.headerSent !== true)
      log.error("Request failed unexpectedly", { error: error.message });
  });
  return app;
}

/** Rejects the requests that Node's parser accepts but Go's does not, and handles `OPTIONS *`. */
const validateRequest: Middleware<RequestState> = (ctx, next) => {
  const problem = validateRequestHeaders(ctx.req);
  if (problem !== undefined) return rejectMalformedRequest(ctx, problem);
  if (ctx.url !== "*") return next();
  return ctx.method === "OPTIONS"
    ? setResponse(ctx, 200)
    : setResponse(ctx, 400, { Connection: "close" });
};

/**
 * Decodes the path for the routers, and redirects to the canonical path as Go's `ServeMux` does.
 */
function resolveTarget(table: RouteTable): Middleware<RequestState> {
  return (ctx, next) => {
    const target = resolveRequestTarget(ctx.url, table);
    if (target.kind === "malformed") return rejectMalformedRequest(ctx);
    if (target.kind === "moved") return setRedirect(ctx, target.location);
    // Strip the scheme and host from an absolute URL. They are unused, and Koa's URL parser throws
    // if the host is invalid.
    if (!ctx.url.startsWith("/")) ctx.url = ctx.url.replace(URL_ORIGIN, "");
    ctx.state.target = target;
    ctx["newRouterPath"] = target.path;
    return next();
  };
}
