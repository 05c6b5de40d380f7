import { isJsonObject, type JsonObject, type JsonValue } from "../../lib/util/json.ts";
import type { EngineRequest, EngineResponse } from "../../model/index.ts";
import type { SwarmPort } from "./ports.ts";

/** `POST /swarm/init`: the node founds the swarm, which then gets the settings that came along. A swarm whose settings are refused stays, as Docker's does. */
export async function initSwarm(port: SwarmPort, request: EngineRequest): Promise<EngineResponse> {
  const founded = await port.init(request);
  const spec = settingsIn(request.body as JsonValue | undefined);
  if (founded.status !== 200 || spec === undefined) return founded;
  const ask = (method: string, path: string, more: { readonly query?: string; readonly body?: JsonObject }): Promise<EngineResponse> =>
    port.request({ ...request, method, path, query: "", body: undefined, node: port.state().nodeId, ...more });
  const { body: cluster } = await ask("GET", "/swarm", {});
  const version = (cluster as { readonly Version?: { readonly Index?: number } } | undefined)?.Version?.Index;
  // An update resets what it omits, but `ForceNewCluster` must keep the settings, autolock included.
  const body = mergeSettings((cluster as { readonly Spec?: JsonValue } | undefined)?.Spec, spec);
  const updated = await ask("POST", "/swarm/update", { query: `version=${version}`, body });
  if (updated.status < 400) return founded;
  const { message } = updated.body as { readonly message: string };
  return { status: updated.status, body: { message: `error updating cluster settings: ${message}` } };
}

/** Overlays the settings that a request specifies. Clients send null or false for the others. */
function mergeSettings(current: JsonValue | undefined, requested: JsonObject): JsonObject {
  const base = isJsonObject(current) ? current : {};
  const changes = Object.entries(requested).flatMap(([name, value]): (readonly [string, JsonValue | undefined])[] => {
    if (isJsonObject(value)) return [[name, mergeSettings(base[name], value)]];
    return value === null || value === false ? [] : [[name, value]];
  });
  return { ...base, ...Object.fromEntries(changes) };
}

/** `undefined`: there are none, and the cluster begins with the defaults. */
function settingsIn(body: JsonValue | undefined): JsonObject | undefined {
  if (!isJsonObject(body)) return undefined;
  const { Spec, AutoLockManagers } = body;
  if (AutoLockManagers === true) return { ...(isJsonObject(Spec) ? Spec : {}), EncryptionConfig: { AutoLockManagers } };
  return isJsonObject(Spec) ? Spec : undefined;
}
