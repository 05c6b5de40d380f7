import { isJsonObject, type JsonObject, type JsonValue } from "../../lib/util/json.ts";
import type { EngineRequest, EngineResponse } from "../../model/workload/index.ts";
import {
  buildSwarmInfo,
  getNotManagerReason,
  handleClusterRequest,
  MEMBERSHIP_ROUTES,
  type SwarmNodeApi,
} from "../api/docker/index.ts";
import { isLocalSwarmRoute } from "./node/local-routes.ts";

/**
 * Reports whether a locked manager handles this request without a token. A locked manager cannot
 * verify tokens, and these requests only unlock it or report that it is locked.
 */
export function isAllowedWhileLocked(
  swarmApi: SwarmNodeApi,
  { method, path }: EngineRequest,
): boolean {
  return swarmApi.state().state === "locked" && !MEMBERSHIP_ROUTES.includes(`${method} ${path}`);
}

/**
 * Handles HTTP API requests about this agent's own swarm membership. Returns `undefined` for
 * requests that must be forwarded to the leader, even on a worker. For `GET /info`, returns only
 * the swarm section.
 */
export function handleLocalSwarmRequest(
  swarmApi: SwarmNodeApi,
  request: EngineRequest,
): Promise<EngineResponse> | undefined {
  const route = `${request.method} ${request.path}`;
  if (route === "GET /info")
    return buildSwarmInfo(swarmApi, request.version).then((Swarm) => ({
      status: 200,
      body: { Swarm },
    }));
  return isLocalSwarmRoute(request) || ["inactive", "locked"].includes(swarmApi.state().state)
    ? handleClusterRequest(swarmApi, request)
    : undefined;
}

/**
 * Returns the initial ACL token from a `swarm init` request, or an empty string if there is none.
 * This token also authorizes the remaining bootstrap steps.
 */
export function getInitialAccessToken({ path, body }: EngineRequest): string {
  const token =
    path === "/swarm/init" && isJsonObject(body as JsonValue)
      ? (body as JsonObject)["AccessToken"]
      : undefined;
  return typeof token === "string" ? token : "";
}

/** Builds the refusal of a cluster request by a worker, or by an agent outside any cluster. */
export function buildNotManagerResponse(isJoined: boolean): EngineResponse {
  const state = isJoined ? "active" : "inactive";
  const message = getNotManagerReason({ state, manager: false, error: "" });
  return { status: 503, body: { message } };
}
