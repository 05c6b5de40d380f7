// The part of the HTTP API that tasks can reach. See src/model/key-access/README.md.
import { toAwaitable } from "../../lib/util/async/maybe-async.ts";
import { KvorumError } from "../../lib/util/errors.ts";
import { DEFAULT_READ_OPTIONS } from "../../model/index.ts";
import { isTaskToken } from "../../model/key-access/index.ts";
import { STORE_TOKEN_VARIABLE } from "../../model/workload/index.ts";
import type { HttpOptions, HttpServer } from "./interfaces.ts";
import type { HttpApiRequest } from "./request.ts";
import { jsonResponse } from "./responses/route-response.ts";
import type { Route, RouteContext } from "./route.ts";
import { startHttpServer } from "./server.ts";

/** The routes that pass the caller's token to the servers, and use nothing of the agent. */
const STORE_ROUTES = /^\/v1\/(kv|txn|expiry|session|changes\/(kv|access))(\/|$)/;
const NO_SESSION_ID = "00000000-0000-0000-0000-000000000000";

type TaskEndpointOptions = Pick<
  HttpOptions,
  "backend" | "agent" | "config" | "platform" | "listenAddresses" | "namespace"
>;

/** Starts a listener for tasks. `backend` must not add a default token. */
export function startTaskEndpoint(options: TaskEndpointOptions): Promise<HttpServer> {
  return startHttpServer({
    ...options,
    config: { ...options.config, ui: false, accessControl: false },
    replaceRoutes: ({ routes }) => routes.map(restrictRoute),
  });
}

function restrictRoute(route: Route): Route {
  if (route.path === "/v1/status/leader") return withValidToken(route);
  // Clients ask for the name of their node before they create a session.
  if (route.path === "/v1/agent/self") return withValidToken({ ...route, handle: describeNode });
  if (!STORE_ROUTES.test(route.path))
    return {
      ...route,
      body: undefined,
      handle: () => deny("tasks can use only keys and sessions"),
    };
  return {
    ...route,
    handle(call, context) {
      checkRequest(call, context);
      return route.handle(call, context);
    },
  };
}

/** Refuses the requests that a server without ACLs might not limit. */
function checkRequest({ token, query }: HttpApiRequest, { config }: RouteContext): void {
  if (!isTaskToken(token)) deny(`send the task's own token, which is in ${STORE_TOKEN_VARIABLE}`);
  if (!["", config.datacenter].includes(query.get("dc")))
    deny("a task's token is valid only in its own datacenter");
}

/** Has a server check the token for a route that would not send it to one. */
function withValidToken(route: Route): Route {
  return {
    ...route,
    async handle(call, context) {
      checkRequest(call, context);
      const options = { ...DEFAULT_READ_OPTIONS, token: call.token, consistency: "stale" } as const;
      await context.backend.call("Session.Get", { id: NO_SESSION_ID, options });
      return toAwaitable(route.handle(call, context));
    },
  };
}

const describeNode: Route["handle"] = (_call, { config }) => {
  const { datacenter: Datacenter, nodeName: NodeName, version: Version } = config;
  return jsonResponse(JSON.stringify({ Config: { Datacenter, NodeName, Version } }));
};

function deny(reason: string): never {
  throw new KvorumError("permission-denied", `Permission denied: ${reason}`);
}
