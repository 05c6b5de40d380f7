import type { IncomingMessage } from "node:http";
import type { DockerClient } from "../../../lib/docker-client/index.ts";
import { parseJson } from "../../../lib/util/encoding/json-parse.ts";
import {
  asJsonObject,
  isJsonArray,
  isJsonObject,
  type JsonValue,
  writeJson,
} from "../../../lib/util/json.ts";
import { parseJsonBodyInSlices, readRequestBody } from "./body.ts";

/**
 * The label that lists a swarm network's DNS servers, separated by spaces. The task runner sets
 * this label on the local Docker network that implements the swarm network.
 */
const LABEL_RESOLVERS = "io.kvorum.network.resolvers";

export function isContainerCreateRequest(method: string, path: string): boolean {
  return method === "POST" && path === "/containers/create";
}

/**
 * Returns the body of a container create request, with DNS servers added if needed. Docker Engine
 * resolves only the names of local containers. A standalone container on a swarm network therefore
 * gets the same DNS servers as tasks, unless the request specifies DNS servers.
 */
export async function readBodyAndInjectDnsServers(
  engine: DockerClient,
  request: IncomingMessage,
): Promise<Buffer> {
  const bytes = await readRequestBody(request);
  const body = await parseJsonBodyInSlices(request, bytes);
  const host = isJsonObject(body) ? body["HostConfig"] : undefined;
  if (!isJsonObject(body) || !isJsonObject(host) || !isMissing(host["Dns"])) return bytes;
  const config = body["NetworkingConfig"];
  const endpoints = isJsonObject(config) ? config["EndpointsConfig"] : undefined;
  const networks = [host["NetworkMode"], ...Object.keys(asJsonObject(endpoints))];
  const resolvers = await Promise.all(
    [...new Set(networks)].map((name) => getResolvers(engine, name)),
  );
  const servers = [...new Set(resolvers.flat())];
  return servers.length === 0
    ? bytes
    : Buffer.from(writeJson({ ...body, HostConfig: { ...host, Dns: servers } }));
}

function isMissing(list: JsonValue | undefined): boolean {
  return !isJsonArray(list) || list.length === 0;
}

async function getResolvers(
  engine: DockerClient,
  network: JsonValue | undefined,
): Promise<readonly string[]> {
  if (typeof network !== "string" || /^(|default|bridge|host|none|container:.*)$/.test(network))
    return [];
  const { status, body } = await engine.call({
    method: "GET",
    path: `/networks/${encodeURIComponent(network)}`,
  });
  const found = status === 200 ? parseJson(body.toString("utf8")) : undefined;
  const labels = isJsonObject(found) ? found["Labels"] : undefined;
  const label = isJsonObject(labels) ? labels[LABEL_RESOLVERS] : undefined;
  return typeof label === "string" ? label.split(" ") : [];
}
