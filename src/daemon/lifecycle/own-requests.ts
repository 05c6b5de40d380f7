import { askCluster, MEMBERSHIP_ROUTES, type SwarmPort, swarmInfo } from "../../api/docker/index.ts";
import { isJsonObject, type JsonObject, type JsonValue } from "../../lib/util/json.ts";
import type { EngineRequest, EngineResponse } from "../../model/index.ts";

/** What a node answers itself. */
const OWN = new Set(["POST /swarm/init", "POST /swarm/join", "POST /swarm/leave", "POST /swarm/unlock", "GET /swarm/unlockkey"]);

/** Whether a locked manager answers without a token, which no server could check: it takes the unlock key, or says that it is locked. */
export function isOpenWhileLocked(port: SwarmPort, { method, path }: EngineRequest): boolean {
  return port.state().state === "locked" && !MEMBERSHIP_ROUTES.includes(`${method} ${path}`);
}

/**
 * Answers what the HTTP API is asked about this agent's own place in a swarm; `undefined`: the request is for the leader, to whom a worker knows the way as well.
 * Of `GET /info` there is the half that is about the swarm.
 */
export function ownRequest(port: SwarmPort, request: EngineRequest): Promise<EngineResponse> | undefined {
  const asked = `${request.method} ${request.path}`;
  if (asked === "GET /info") return swarmInfo(port, request.version).then((Swarm) => ({ status: 200, body: { Swarm } }));
  return OWN.has(asked) || ["inactive", "locked"].includes(port.state().state) ? askCluster(port, request) : undefined;
}

/** The access token that a new cluster is to begin with: what is still to be asked for its founding is asked with that one. */
export function firstTokenOf({ path, body }: EngineRequest): string {
  const token = path === "/swarm/init" && isJsonObject(body as JsonValue) ? (body as JsonObject)["AccessToken"] : undefined;
  return typeof token === "string" ? token : "";
}
