import type { DockerClient } from "../../../lib/docker-client/index.ts";
import { parseSingleJsonValue } from "../../../lib/util/encoding/json-parse.ts";
import { isJsonObject, type JsonValue } from "../../../lib/util/json.ts";
import type { EngineResponse } from "../../../model/workload/index.ts";
import type { EngineApiContext } from "./info.ts";
import { findSwarmNetwork } from "./networks.ts";
import { createEngineApiError, createEngineApiResponse } from "./response.ts";
import type { EngineRequestTarget } from "./target.ts";

/** Timeout for starting a container, which may have to mount a remote volume. */
const CONTAINER_START_TIMEOUT_MS = 600_000;

export function isContainerStartRequest(method: string, path: string): boolean {
  return method === "POST" && /^\/containers\/[^/]+\/start$/.test(path);
}

/**
 * Starts a container. If the container uses a non-attachable swarm network, the engine reports that
 * network as not found. This function replaces that error with Docker's "not manually attachable"
 * error.
 */
export async function startContainer(
  context: EngineApiContext,
  engine: DockerClient,
  { path, query }: Pick<EngineRequestTarget, "path" | "query">,
): Promise<EngineResponse> {
  const response = await engine.call({
    method: "POST",
    path: query === "" ? path : `${path}?${query}`,
    timeoutMs: CONTAINER_START_TIMEOUT_MS,
  });
  const body: JsonValue | undefined =
    response.body.length === 0 ? undefined : parseSingleJsonValue(response.body.toString("utf8"));
  const message = isJsonObject(body) ? String(body["message"]) : "";
  // The engine's error is "not found", unless a local task already uses the network. In that case
  // the network exists, and address allocation fails with "not manually attachable".
  const [, missing, denied] =
    /^network (\S+) not found$|^remote: network (\S+) not manually attachable$/.exec(message) ?? [];
  const name = missing ?? denied;
  if (
    name !== undefined &&
    (denied !== undefined || (await findSwarmNetwork(context, name))?.["Attachable"] === false)
  )
    return createEngineApiError(
      403,
      `Could not attach to network ${name}: rpc error: code = PermissionDenied desc = network ${name} not manually attachable.`,
    );
  return createEngineApiResponse(response.status, body);
}
