import { crashOnBug } from "../../../lib/util/assert.ts";
import {
  asJsonObject,
  isJsonObject,
  type JsonObject,
  type JsonValue,
} from "../../../lib/util/json.ts";
import type { EngineRequest, EngineResponse } from "../../../model/workload/index.ts";
import { toEngineErrorResponse } from "./errors.ts";
import type { LocalSwarmStatus, SwarmNodeApi } from "./interfaces.ts";
import { createEngineApiError, PAGE_NOT_FOUND } from "./response.ts";

const CLUSTER = /^\/(swarm|nodes|services|tasks|secrets|configs)(\/|$)/;

/**
 * Routes that change this node's swarm membership. These routes never reach a server, so the agent
 * must authorize them itself.
 */
export const MEMBERSHIP_ROUTES: readonly string[] = [
  "POST /swarm/init",
  "POST /swarm/join",
  "POST /swarm/leave",
];

/** Returns whether a path refers to the cluster rather than the local engine. */
export function isClusterPath(path: string): boolean {
  return CLUSTER.test(path);
}

/**
 * Handles a cluster request. Membership and unlock requests are handled locally. All other requests
 * are sent to the leader.
 */
export async function handleClusterRequest(
  swarm: SwarmNodeApi,
  request: EngineRequest,
  onCancel?: (cancel: () => void) => void,
): Promise<EngineResponse> {
  switch (`${request.method} ${request.path}`) {
    case "POST /swarm/init":
      return initSwarm(swarm, request);
    case "POST /swarm/join":
      return swarm.join(request);
    case "POST /swarm/leave":
      return swarm.leave({
        force: /^(1|t|true)$/i.test(new URLSearchParams(request.query).get("force") ?? ""),
      });
    default: {
      if (request.path.endsWith("/")) return PAGE_NOT_FOUND;
      const local = swarm.state();
      if (local.state === "locked" && `${request.method} ${request.path}` === "POST /swarm/unlock")
        return swarm.unlock(request);
      const reason = getNotManagerReason(local);
      if (reason !== undefined) return createEngineApiError(503, reason);
      return request.path === "/swarm/unlock"
        ? swarm.unlock(request)
        : swarm.request(request, onCancel);
    }
  }
}

/**
 * Returns the error message if this node cannot serve cluster requests, or `undefined` if it can.
 */
export function getNotManagerReason({
  state,
  manager,
  error,
}: Pick<LocalSwarmStatus, "state" | "manager" | "error">): string | undefined {
  if (state === "locked")
    return 'Swarm is encrypted and needs to be unlocked before it can be used. Please use "docker swarm unlock" to unlock it.';
  if (state === "inactive")
    return 'This node is not a swarm manager. Use "docker swarm init" or "docker swarm join" to connect this node to swarm and try again.';
  if (state === "pending" && error !== "") return error; // The swarm has rejected this node.
  return manager
    ? undefined
    : "This node is not a swarm manager. Worker nodes can't be used to view or modify cluster state. Please run this command on a manager node or promote the current node to a manager.";
}

/**
 * Handles `POST /swarm/init`: creates the swarm, then applies the requested settings. As in Docker,
 * the swarm remains if the settings are rejected.
 */
export async function initSwarm(
  swarm: SwarmNodeApi,
  request: EngineRequest,
): Promise<EngineResponse> {
  const isRecovery = swarm.state().manager;
  const initResponse = await swarm.init(request);
  const spec = getRequestedSettings(request.body as JsonValue | undefined);
  if (initResponse.status !== 200 || spec === undefined) return initResponse;
  // A recovery may come without a token, which only a change of the settings needs.
  if (isRecovery && !hasSetting(spec)) return initResponse;
  const send = (
    method: string,
    path: string,
    more: { readonly query?: string; readonly body?: JsonObject },
  ): Promise<EngineResponse> =>
    swarm
      .request({
        ...request,
        method,
        path,
        query: "",
        body: undefined,
        node: swarm.state().nodeId,
        ...more,
      })
      .catch((error: unknown) => {
        crashOnBug(error);
        return toEngineErrorResponse(error);
      });
  const current = await send("GET", "/swarm", {});
  const cluster = current.body;
  const version = (cluster as { readonly Version?: { readonly Index?: number } } | undefined)
    ?.Version?.Index;
  // A swarm update resets omitted fields, so merge with the current spec. `ForceNewCluster` must
  // preserve the existing settings, including autolock.
  const body = mergeSettings((cluster as { readonly Spec?: JsonValue } | undefined)?.Spec, spec);
  const updated =
    current.status >= 400
      ? current
      : await send("POST", "/swarm/update", { query: `version=${version}`, body });
  if (updated.status < 400) return initResponse;
  const { message } = updated.body as { readonly message: string };
  return {
    status: updated.status,
    body: { message: `error updating cluster settings: ${message}` },
  };
}

function hasSetting(value: JsonValue | undefined): boolean {
  if (isJsonObject(value)) return Object.values(value).some(hasSetting);
  return value !== null && value !== false;
}

/**
 * Merges the requested settings into the current ones. Ignores null and false, which clients send
 * for unspecified settings.
 */
function mergeSettings(current: JsonValue | undefined, requested: JsonObject): JsonObject {
  const base = asJsonObject(current);
  const changes = Object.entries(requested).flatMap(
    ([name, value]): (readonly [string, JsonValue | undefined])[] => {
      if (isJsonObject(value)) return [[name, mergeSettings(base[name], value)]];
      return value === null || value === false ? [] : [[name, value]];
    },
  );
  return { ...base, ...Object.fromEntries(changes) };
}

/** Returns the swarm settings in an init request, or `undefined` to use the defaults. */
function getRequestedSettings(body: JsonValue | undefined): JsonObject | undefined {
  if (!isJsonObject(body)) return undefined;
  // Field names are case-insensitive, as in Go.
  const fields = new Map(Object.entries(body).map(([name, value]) => [name.toLowerCase(), value]));
  const Spec = fields.get("spec");
  const AutoLockManagers = fields.get("autolockmanagers");
  if (AutoLockManagers === true)
    return { ...asJsonObject(Spec), EncryptionConfig: { AutoLockManagers } };
  return isJsonObject(Spec) ? Spec : undefined;
}
