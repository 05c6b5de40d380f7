import { authorizeRecovery } from "../../../api/callers/index.ts";
import { requirePermission } from "../../../api/consul/agent-acl.ts";
import { createJsonBodyRule, decodeBody } from "../../../api/consul/body.ts";
import { getEngineApiPath } from "../../../api/consul/privileges.ts";
import { parseReadOptions, parseWriteOptions, readFromBackend } from "../../../api/consul/reads.ts";
import type { HttpApiRequest } from "../../../api/consul/request.ts";
import {
  buildQueryMetaHeaders,
  bytesResponse,
  emptyResponse,
  jsonResponse,
  type RouteResponse,
} from "../../../api/consul/responses/route-response.ts";
import { pathParam, queryParam, type Route, type RouteContext } from "../../../api/consul/route.ts";
import { KvorumError } from "../../../lib/util/errors.ts";
import { type JsonValue, writeJson } from "../../../lib/util/json.ts";
import { ANONYMOUS_SECRET, streamResponseBody } from "../../../model/index.ts";
import type { EngineRequest, EngineResponse } from "../../../model/workload/index.ts";

const SUMMARIES: Readonly<Record<"GET" | "POST" | "DELETE", string>> = {
  GET: "Read the cluster's services, tasks, nodes, secrets, configs and networks in Docker Engine API format",
  POST: "Create or update swarm objects; `swarm/init`, `swarm/join` and `swarm/leave` change this agent's swarm membership",
  DELETE: "Delete a swarm object",
};

/**
 * Exposes the swarm endpoints of the Docker Engine API (1.41) on the agent's HTTP address. Status
 * codes and messages match Docker's.
 */
export const dockerEngineRoutes: readonly Route[] = (["GET", "POST", "DELETE"] as const).map(
  (method) => ({
    method,
    path: "/v1/engine/*path" as const,
    description: SUMMARIES[method],
    parameters: [
      pathParam("path", "The Engine API path without the version prefix, such as services/create"),
      queryParam("token", "text", "The ACL token for the request"),
      ...(method === "GET"
        ? [
            queryParam(
              "index",
              "integer",
              "For `services`, `tasks` and `nodes`: block until the list changes after this index or `wait` elapses",
            ),
            queryParam(
              "wait",
              "duration",
              "Maximum time to block with `index`. Defaults to 5m and is capped at 10m",
            ),
          ]
        : []),
    ],
    body:
      method === "POST"
        ? createJsonBodyRule("The request body defined by the Docker Engine API")
        : undefined,
    responses: {
      200: "The response defined by the Docker Engine API. Errors are objects with a `message` field",
      403: "The caller is not allowed to administer the swarm",
    },
    handle: handleEngineRequest,
  }),
);

/** List endpoints that support blocking queries. */
const BLOCKING_LISTS: Readonly<Record<string, "Swarm.Services" | "Swarm.Tasks" | "Swarm.Nodes">> = {
  "/services": "Swarm.Services",
  "/tasks": "Swarm.Tasks",
  "/nodes": "Swarm.Nodes",
};

/** Endpoints that change this agent's swarm membership. */
const MEMBERSHIP_PATHS = new Set(["/swarm/init", "/swarm/join", "/swarm/leave"]);

async function handleEngineRequest(
  call: HttpApiRequest,
  context: RouteContext,
): Promise<RouteResponse> {
  const request: EngineRequest = {
    method: call.method,
    path: getEngineApiPath(call),
    query: /\?(.*)$/s.exec(call.source.url)?.[1] ?? "",
    version: "1.41",
    body:
      call.body.length === 0
        ? undefined
        : decodeBody(call.body, (value: JsonValue) => value, "invalid JSON: "),
    node: context.agent.swarm?.nodeId ?? "",
    registryAuth: call.header("x-registry-auth"),
    acceptsBytes: true,
  };
  const { swarm } = context.agent;
  const token =
    swarm?.needsNoToken(request) === true
      ? call.token
      : await authorizeEngineRequest(request, call, context);
  const disconnect = new AbortController();
  const logs = await swarm?.logs(request, { token, signal: disconnect.signal });
  if (logs !== undefined && "chunks" in logs) {
    call.onGone(() => disconnect.abort());
    return bytesResponse("application/vnd.docker.raw-stream", logs);
  }
  if (logs !== undefined) return toRouteResponse(logs);
  // These requests restart the agent in-process. Keep the connection open so that the client still
  // receives the response.
  if (MEMBERSHIP_PATHS.has(request.path) || request.path === "/swarm/unlock")
    call.source.surviveRestart?.();
  const localResponse = swarm?.response(request, token);
  if (localResponse !== undefined) return toRouteResponse(await localResponse);
  const blockingMethod = call.method === "GET" ? BLOCKING_LISTS[request.path] : undefined;
  // Read the index before the list. The list may then be newer than the index, but the client never
  // misses a change.
  const headers =
    blockingMethod === undefined
      ? []
      : buildQueryMetaHeaders(
          (
            await readFromBackend(call, context, blockingMethod, {
              indexOnly: true,
              options: parseReadOptions(call, context),
            })
          ).meta,
        );
  const { findAuditedName, sendSwarmRequest } = await import("../docker/swarm/index.ts");
  const send = (each: EngineRequest): Promise<EngineResponse> =>
    sendSwarmRequest(
      context.backend,
      each,
      parseWriteOptions(call, context),
      context.platform.clock,
      call.method === "GET" ? call.onGone : undefined,
    );
  if (call.audit !== undefined) call.audit.object = await findAuditedName(request, send);
  const response = await send(request);
  return toRouteResponse((await swarm?.refine?.(request, response)) ?? response, headers);
}

/**
 * Authorizes the request and returns the token to use for cluster calls. Throws an error with code
 * `permission-denied`, or `unavailable` if the token cannot be checked.
 */
async function authorizeEngineRequest(
  { method, path }: EngineRequest,
  { token, source }: HttpApiRequest,
  { config, access, callers }: RouteContext,
): Promise<string> {
  if (!config.accessControl) return token;
  try {
    const authorizer = await access.authorizer(token);
    const level = method === "GET" && path !== "/swarm/unlockkey" ? "read" : "write";
    const isAllowed = authorizer.allowsGlobal("operator", level);
    // An agent outside a cluster has no servers to consult, so `agent:write` is enough to change
    // its membership.
    requirePermission(
      authorizer,
      isAllowed ||
        (MEMBERSHIP_PATHS.has(path) && authorizer.allows("agent", config.nodeName, "write")),
    );
    return token;
  } catch (error) {
    // Swarm membership and role are public, because a user who is about to join a cluster has no
    // token for it yet.
    if (method === "GET" && path === "/info" && error instanceof KvorumError)
      return ANONYMOUS_SECRET;
    if (method !== "POST" || !MEMBERSHIP_PATHS.has(path)) throw error;
    await authorizeRecovery(callers, source.origin, error);
    return token;
  }
}

function toRouteResponse(response: EngineResponse, headers: string[] = []): RouteResponse {
  const { status, body } = response;
  const list = streamResponseBody(response);
  if (list !== undefined) return jsonResponse(list, headers, status);
  if (body instanceof Uint8Array) return jsonResponse(body, headers, status);
  return body === undefined
    ? emptyResponse(status)
    : jsonResponse(writeJson(body as JsonValue), headers, status);
}
