import type { Engine } from "../../lib/docker-client/index.ts";
import { isJsonObject, type JsonValue } from "../../lib/util/json.ts";
import { parseWholeJson } from "../../lib/util/json-parse.ts";
import type { EngineResponse } from "../../model/index.ts";
import { answer, refusal } from "./answer.ts";
import { START_TIMEOUT_MS } from "./limits.ts";
import { clusterNetwork } from "./networks.ts";
import type { EngineApiContext } from "./own.ts";
import type { Target } from "./target.ts";

export function isStart(method: string, path: string): boolean {
  return method === "POST" && /^\/containers\/[^/]+\/start$/.test(path);
}

/** Starts a container. The engine has no network of the cluster that is not attachable, and would say that there is none. */
export async function startContainer(context: EngineApiContext, engine: Engine, { path, query }: Pick<Target, "path" | "query">): Promise<EngineResponse> {
  const said = await engine.call({ method: "POST", path: query === "" ? path : `${path}?${query}`, timeoutMs: START_TIMEOUT_MS });
  const body: JsonValue | undefined = said.body.length === 0 ? undefined : parseWholeJson(said.body.toString("utf8"));
  const message = isJsonObject(body) ? String(body["message"]) : "";
  // Where a task of this node uses the network, the engine has it, and is refused an address there.
  const [, missing, refused] = /^network (\S+) not found$|^remote: network (\S+) not manually attachable$/.exec(message) ?? [];
  const name = missing ?? refused;
  if (name !== undefined && (refused !== undefined || (await clusterNetwork(context, name))?.["Attachable"] === false))
    return refusal(403, `Could not attach to network ${name}: rpc error: code = PermissionDenied desc = network ${name} not manually attachable.`);
  return answer(said.status, body);
}
