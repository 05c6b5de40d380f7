import type { IncomingMessage } from "node:http";
import type { Engine } from "../../lib/docker-client/index.ts";
import { isJsonArray, isJsonObject, type JsonValue, writeJson } from "../../lib/util/json.ts";
import { parseJson } from "../../lib/util/json-parse.ts";
import { bytesOf, jsonIn } from "./body.ts";

/** On networks of the engine that stand for one of the cluster: who knows the names there, with blanks between them. The runner of tasks makes them. */
const LABEL_RESOLVERS = "io.kvorum.network.resolvers";

export function isCreate(method: string, path: string): boolean {
  return method === "POST" && path === "/containers/create";
}

/**
 * The body of a request for a container that is no task. On a network of the cluster it asks where tasks ask, unless it was told other servers: the engine knows the
 * names of its own node alone.
 */
export async function withResolvers(engine: Engine, request: IncomingMessage): Promise<Buffer> {
  const bytes = await bytesOf(request);
  const body = jsonIn(bytes);
  const host = isJsonObject(body) ? body["HostConfig"] : undefined;
  if (!isJsonObject(body) || !isJsonObject(host) || !isMissing(host["Dns"])) return bytes;
  const servers = await resolversOf(engine, host["NetworkMode"]);
  return servers.length === 0 ? bytes : Buffer.from(writeJson({ ...body, HostConfig: { ...host, Dns: servers } }));
}

function isMissing(list: JsonValue | undefined): boolean {
  return !isJsonArray(list) || list.length === 0;
}

async function resolversOf(engine: Engine, network: JsonValue | undefined): Promise<readonly string[]> {
  if (typeof network !== "string" || /^(|default|bridge|host|none|container:.*)$/.test(network)) return [];
  const { status, body } = await engine.call({ method: "GET", path: `/networks/${encodeURIComponent(network)}` });
  const found = status === 200 ? parseJson(body.toString("utf8")) : undefined;
  const labels = isJsonObject(found) ? found["Labels"] : undefined;
  const told = isJsonObject(labels) ? labels[LABEL_RESOLVERS] : undefined;
  return typeof told === "string" ? told.split(" ") : [];
}
