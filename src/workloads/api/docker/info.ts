import type { ApiWriteQueue, Logger, Platform } from "../../../lib/platform/index.ts";
import { getErrorMessage, KvorumError } from "../../../lib/util/errors.ts";
import { isJsonObject, type JsonObject, type JsonValue } from "../../../lib/util/json.ts";
import type { EngineResponse } from "../../../model/workload/index.ts";
import { getNotManagerReason } from "./cluster.ts";
import { toEngineErrorResponse } from "./errors.ts";
import type { EventLog } from "./events/log.ts";
import type { SwarmNodeApi } from "./interfaces.ts";
import { ENGINE_PROBE_TIMEOUT_MS } from "./limits.ts";
import type { LocalDockerEngine } from "./node-engine.ts";
import { createEngineApiResponse } from "./response.ts";
import { getFallbackInfo, getFallbackVersion } from "./without-engine.ts";

/**
 * Builds the `GET /info` response from the engine's info and the swarm state. An unreachable or
 * inaccessible engine results in a warning instead of an error.
 */
async function getSystemInfo(
  engine: LocalDockerEngine | KvorumError | undefined,
  swarm: SwarmNodeApi,
  version: string,
): Promise<JsonObject> {
  const [own, Swarm] = await Promise.all([engineInfo(engine), buildSwarmInfo(swarm, version)]);
  return { ...own, Swarm };
}

async function engineInfo(
  engine: LocalDockerEngine | KvorumError | undefined,
): Promise<JsonObject> {
  if (engine === undefined) return getFallbackInfo("This node has no container engine");
  if (engine instanceof KvorumError)
    return getFallbackInfo(`Cannot show the container engine: ${engine.message}`);
  try {
    // Ping first, so that a hung engine is detected long before the `/info` request would time out.
    await engine.client.ping(ENGINE_PROBE_TIMEOUT_MS);
    return await engine.client.object({ method: "GET", path: "/info" });
  } catch (error) {
    return getFallbackInfo(getErrorMessage(error));
  }
}

/** Builds the `Swarm` field of `GET /info`. */
export async function buildSwarmInfo(swarm: SwarmNodeApi, version: string): Promise<JsonObject> {
  const local = swarm.state();
  const { nodeId, nodeAddress, state, manager, error, managers } = local;
  const remote = managers.map(({ nodeId: id, address }) => ({ NodeID: id, Addr: address }));
  const localInfo = {
    NodeID: nodeId,
    NodeAddr: nodeAddress,
    LocalNodeState: state,
    ControlAvailable: manager,
    Error: error,
    RemoteManagers: remote.length === 0 ? null : remote,
  };
  if (getNotManagerReason(local) !== undefined || state !== "active") return localInfo;
  const cluster = await clusterInfo(swarm, version);
  if (local.warning === undefined) return { ...localInfo, ...cluster };
  const others = Array.isArray(cluster["Warnings"]) ? cluster["Warnings"] : [];
  return { ...localInfo, ...cluster, Warnings: [...others, `WARNING: ${local.warning}`] };
}

/**
 * Returns the cluster's counts and settings. On failure, returns an `Error` field instead of
 * throwing, because `docker info` must work without a leader.
 */
async function clusterInfo(swarm: SwarmNodeApi, version: string): Promise<JsonObject> {
  try {
    const { status, body } = await swarm.request({
      ...INFO_REQUEST,
      version,
      node: swarm.state().nodeId,
    });
    const result = body as JsonValue;
    return isJsonObject(result) && status === 200
      ? result
      : { Error: getResponseMessage({ status, body }) };
  } catch (error) {
    return { Error: getResponseMessage(toEngineErrorResponse(error)) };
  }
}

function getResponseMessage({ status, body }: EngineResponse): JsonValue {
  return isJsonObject(body as JsonValue)
    ? ((body as JsonObject)["message"] ?? "")
    : `status ${status}`;
}

const INFO_REQUEST = {
  method: "GET",
  path: "/info",
  query: "",
  body: undefined,
  registryAuth: "",
} as const;

/** The dependencies of Engine API request handlers. */
export interface EngineApiContext {
  /** `undefined` if this node has no engine. */
  readonly engine: LocalDockerEngine | undefined;
  /** The permission error, if the request's token was denied access to the engine. */
  readonly hidden?: KvorumError;
  readonly port: SwarmNodeApi;
  /** Cluster events observed while this node is a manager. */
  readonly events: EventLog;
  readonly writes: ApiWriteQueue;
  readonly platform: Platform;
  readonly logger: Logger;
}

interface SystemRequest {
  readonly version: string;
  readonly query: string;
}

/** Handlers for node-level endpoints, which combine data from the engine and the agent. */
export const SYSTEM_ROUTES: Readonly<
  Record<string, (context: EngineApiContext, requested: SystemRequest) => Promise<EngineResponse>>
> = {
  "GET /info": async ({ engine, hidden, port }, { version }) =>
    createEngineApiResponse(200, await getSystemInfo(hidden ?? engine, port, version)),
  "GET /version": async ({ engine }) =>
    createEngineApiResponse(
      200,
      (await engine?.version().catch(() => undefined)) ?? getFallbackVersion(),
    ),
};
