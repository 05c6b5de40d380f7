import {
  asJsonObject,
  isJsonObject,
  type JsonObject,
  type JsonValue,
} from "../../lib/util/json.ts";
import type { EngineRequest, EngineResponse } from "../../model/workload/index.ts";
import type { SwarmNodeApi } from "./interfaces.ts";

/**
 * Handles `POST /swarm/init`: creates the swarm, then applies the requested settings. As in Docker,
 * the swarm remains if the settings are rejected.
 */
export async function initSwarm(
  swarm: SwarmNodeApi,
  request: EngineRequest,
): Promise<EngineResponse> {
  const initResponse = await swarm.init(request);
  const spec = getRequestedSettings(request.body as JsonValue | undefined);
  if (initResponse.status !== 200 || spec === undefined) return initResponse;
  const send = (
    method: string,
    path: string,
    more: { readonly query?: string; readonly body?: JsonObject },
  ): Promise<EngineResponse> =>
    swarm.request({
      ...request,
      method,
      path,
      query: "",
      body: undefined,
      node: swarm.state().nodeId,
      ...more,
    });
  const { body: cluster } = await send("GET", "/swarm", {});
  const version = (cluster as { readonly Version?: { readonly Index?: number } } | undefined)
    ?.Version?.Index;
  // A swarm update resets omitted fields, so merge with the current spec. `ForceNewCluster` must
  // preserve the existing settings, including autolock.
  const body = mergeSettings((cluster as { readonly Spec?: JsonValue } | undefined)?.Spec, spec);
  const updated = await send("POST", "/swarm/update", { query: `version=${version}`, body });
  if (updated.status < 400) return initResponse;
  const { message } = updated.body as { readonly message: string };
  return {
    status: updated.status,
    body: { message: `error updating cluster settings: ${message}` },
  };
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
