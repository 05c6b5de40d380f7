import type { IncomingMessage, ServerResponse } from "node:http";
import { KvorumError } from "../../lib/util/errors.ts";
import { isJsonArray, isJsonObject, type JsonObject, type JsonValue } from "../../lib/util/json.ts";
import { parseJson } from "../../lib/util/json-parse.ts";
import type { EngineResponse } from "../../model/index.ts";
import { answer, refusal } from "./answer.ts";
import { bytesOf, jsonIn } from "./body.ts";
import { API_VERSION } from "./limits.ts";
import type { EngineApiContext } from "./own.ts";
import { pass } from "./pass.ts";
import { withProgrammed } from "./programmed.ts";

/** On networks of the engine that stand for one of the cluster: its id. The runner of tasks makes them. */
const LABEL_NETWORK = "io.kvorum.network.id";

const LABEL_PREDEFINED = "com.docker.swarm.predefined";

export interface NetworkCall {
  readonly method: string;
  readonly path: string;
  readonly query: string;
  readonly version: string;
  readonly request: IncomingMessage;
  readonly response: ServerResponse;
}

/** Whether a request is about networks of which some may be the cluster's. Connecting a container to one is the engine's own affair. */
export function isOfNetworks(method: string, path: string): boolean {
  return /^(GET \/networks(\/[^/]+)?|DELETE \/networks\/[^/]+|POST \/networks\/(create|prune))$/.test(`${method} ${path}`);
}

/** Answers with the networks of the cluster and those of this node's engine together. `undefined`: the engine has answered itself. */
export async function answerNetworks(context: EngineApiContext, call: NetworkCall): Promise<EngineResponse | undefined> {
  const { method, path } = call;
  if (context.port.state().state !== "active") return toEngine(context, call);
  if (method === "GET" && path === "/networks") return list(context, call);
  if (path === "/networks/create") return create(context, call);
  if (path === "/networks/prune") return prune(context, call);
  return one(context, call);
}

/** Without an engine there are only those of the cluster. */
async function toEngine(
  { engine, hidden }: EngineApiContext,
  { request, response, method, path }: NetworkCall,
  body?: Buffer,
): Promise<EngineResponse | undefined> {
  if (engine !== undefined) {
    await pass(engine.address, request, response, body);
    return undefined;
  }
  if (hidden !== undefined) throw hidden;
  return method === "GET" && path === "/networks" ? answer(200, []) : refusal(404, `network ${decodeURIComponent(path.slice("/networks/".length))} not found`);
}

async function list(context: EngineApiContext, call: NetworkCall): Promise<EngineResponse> {
  const [ours, local] = await Promise.all([askCluster(context, call).catch((error: unknown) => withoutCluster(context, error)), askEngine(context, call)]);
  if (local !== undefined && local.status !== 200) return local;
  const locals = objectsIn(local?.body as JsonValue);
  if (ours === undefined) return answer(200, locals.map(asShared));
  if (ours.status !== 200) return ours;
  const shown = objectsIn(ours.body as JsonValue);
  return answer(200, [...(await visible(context, shown)), ...locals.filter((network) => standsFor(network) === undefined)]);
}

/** A worker can tell what its tasks use while nobody leads the cluster. */
function withoutCluster({ port }: EngineApiContext, error: unknown): undefined {
  if (port.state().manager || !(error instanceof KvorumError)) throw error;
}

/** One of the engine's as the cluster would show it, where it stands for one of the cluster. */
function asShared(network: JsonObject): JsonObject {
  const id = standsFor(network);
  return id === undefined ? network : { ...network, Id: id, Driver: "overlay", Scope: "swarm" };
}

/** A manager sees all networks of the cluster, a worker that of published ports and those that its tasks use. Those that every engine has for itself are shown as the engine's. */
async function visible(context: EngineApiContext, all: readonly JsonObject[]): Promise<readonly JsonObject[]> {
  const networks = all.filter((network) => !isPredefined(network));
  if (context.port.state().manager) return networks;
  const standing = await context.engine?.client.list({
    method: "GET",
    path: `/networks?filters=${encodeURIComponent(JSON.stringify({ label: [LABEL_NETWORK] }))}`,
  });
  const here = new Set(objectsIn(standing).map(standsFor));
  return networks.filter(({ Id, Ingress }) => Ingress === true || here.has(String(Id)));
}

function isPredefined({ Labels }: JsonObject): boolean {
  return isJsonObject(Labels) && Labels[LABEL_PREDEFINED] !== undefined;
}

async function create(context: EngineApiContext, call: NetworkCall): Promise<EngineResponse | undefined> {
  const bytes = await bytesOf(call.request);
  const body = jsonIn(bytes);
  const { Driver, Scope, Ingress, Name } = isJsonObject(body) ? body : {};
  if (Driver !== "overlay" && Scope !== "swarm" && Ingress !== true) return toEngine(context, call, bytes);
  if (!context.port.state().manager)
    return refusal(403, "Cannot create a multi-host network from a worker node. Please create the network from a manager node.");
  const taken =
    typeof Name === "string" && Name !== ""
      ? await askEngine(context, { ...call, method: "GET", path: `/networks/${encodeURIComponent(Name)}`, query: "" })
      : undefined;
  if (isLocal(taken) && objectOf(taken)["Name"] === Name) return refusal(409, `network with name ${Name} already exists`);
  return askCluster(context, call, body);
}

async function prune(context: EngineApiContext, call: NetworkCall): Promise<EngineResponse> {
  const local = await askEngine(context, call);
  if (local !== undefined && local.status !== 200) return local;
  const ours = context.port.state().manager ? await askCluster(context, call) : answer(200, {});
  const deleted = [ours, local].flatMap((said) => {
    const names = objectOf(said)["NetworksDeleted"];
    return isJsonArray(names) ? names : [];
  });
  return answer(200, { NetworksDeleted: deleted.length === 0 ? null : deleted });
}

/** `GET` and `DELETE` of one network, which may be the cluster's or the engine's. */
async function one(context: EngineApiContext, call: NetworkCall): Promise<EngineResponse | undefined> {
  const text = decodeURIComponent(call.path.slice("/networks/".length));
  const look = { ...call, method: "GET" };
  const scope = new URLSearchParams(call.query).get("scope") ?? "";
  const [ours, local] = await Promise.all([
    scope === "local" ? undefined : askCluster(context, look),
    scope === "swarm" ? undefined : askEngine(context, { ...look, query: "" }),
  ]);
  const found = objectOf(ours?.status === 200 ? ours : undefined);
  const isMeant = scope === "swarm" || found["Id"] === text;
  const [shared] = isMeant && isPredefined(found) ? [found] : await visible(context, ours?.status === 200 ? [found] : []);
  if (shared === undefined)
    return isLocal(local) || ours === undefined || ours.status !== 200 ? toEngine(context, call) : refusal(404, `network ${text} not found`);
  if (isLocal(local)) {
    const [wanted, other] = [rank(objectOf(local), text), rank(shared, text)];
    if (wanted > other) return toEngine(context, call);
    if (wanted === other) return refusal(400, `network ${text} is ambiguous (2 matches found on name)`);
  }
  if (call.method === "GET") return answer(200, await asSeenHere(context, call, shared));
  if (!context.port.state().manager) return refusal(403, `network ${text} belongs to the swarm: remove it on a manager`);
  return askCluster(context, { ...call, path: `/networks/${String(shared["Id"])}` });
}

/** How exactly a text names a network. */
function rank({ Id, Name }: JsonObject, text: string): number {
  return Id === text ? 2 : Name === text ? 1 : 0;
}

/** A network of the cluster with what this node knows of it when a container here uses it: all that are on it. */
async function asSeenHere(context: EngineApiContext, call: NetworkCall, { Peers, Services, ...shared }: JsonObject): Promise<JsonObject> {
  const local = objectOf(await askEngine(context, { ...call, path: `/networks/${encodeURIComponent(String(shared["Name"]))}`, query: "" }));
  const { Containers } = local;
  if (standsFor(local) !== shared["Id"] || !isJsonObject(Containers) || Object.keys(Containers).length === 0) return shared;
  const services = isJsonObject(Services) ? { Services: withEndpoints(Services, Object.values(Containers).filter(isJsonObject)) } : {};
  const seen = { ...shared, Labels: shared["Labels"] ?? {}, Containers, ...(Peers === undefined ? {} : { Peers }), ...services };
  const programmed = await context.port.programmed?.(String(shared["Id"]));
  return programmed === undefined ? seen : withProgrammed(seen, programmed, context.port.state().nodeAddress);
}

/** Services on a network with the endpoints of the tasks that run here. */
function withEndpoints(services: JsonObject, containers: readonly JsonObject[]): JsonObject {
  const endpoints = new Map(containers.map(({ Name, EndpointID = "" }) => [Name, EndpointID]));
  const known = (task: JsonObject): JsonObject => ({ ...task, EndpointID: endpoints.get(task["Name"]) ?? task["EndpointID"] ?? "" });
  return Object.fromEntries(
    Object.entries(services).map(([name, service]) => [name, isJsonObject(service) ? { ...service, Tasks: objectsIn(service["Tasks"]).map(known) } : service]),
  );
}

function isLocal(found: EngineResponse | undefined): boolean {
  return found?.status === 200 && standsFor(objectOf(found)) === undefined;
}

/** The network of the cluster that one of the engine stands for; `undefined`: it is the engine's own. */
function standsFor({ Labels }: JsonObject): string | undefined {
  const id = isJsonObject(Labels) ? Labels[LABEL_NETWORK] : undefined;
  return typeof id === "string" ? id : undefined;
}

/** A network of the cluster by its name; `undefined`: there is none. */
export async function clusterNetwork({ port }: EngineApiContext, name: string): Promise<JsonObject | undefined> {
  const { nodeId, state } = port.state();
  if (state !== "active") return undefined;
  const asked = { method: "GET", path: `/networks/${encodeURIComponent(name)}`, query: "", version: API_VERSION, body: undefined, registryAuth: "" };
  const { status, body } = await port.request({ ...asked, node: nodeId });
  return status === 200 && isJsonObject(body as JsonValue) ? (body as JsonObject) : undefined;
}

function askCluster({ port }: EngineApiContext, { method, path, query, version }: NetworkCall, body?: JsonValue): Promise<EngineResponse> {
  return port.request({ method, path, query, version, body, node: port.state().nodeId, registryAuth: "" });
}

/** `undefined`: this node has no engine. */
async function askEngine({ engine }: EngineApiContext, { method, path, query }: NetworkCall): Promise<EngineResponse | undefined> {
  if (engine === undefined) return undefined;
  const { status, body } = await engine.client.call({ method, path: query === "" ? path : `${path}?${query}` });
  return { status, body: body.length === 0 ? undefined : parseJson(body.toString("utf8")) };
}

function objectOf(said: EngineResponse | undefined): JsonObject {
  const body = said?.body as JsonValue | undefined;
  return isJsonObject(body) ? body : {};
}

function objectsIn(value: JsonValue | undefined): readonly JsonObject[] {
  return isJsonArray(value) ? value.filter(isJsonObject) : [];
}
