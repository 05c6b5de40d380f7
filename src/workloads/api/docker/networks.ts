import type { IncomingMessage, ServerResponse } from "node:http";
import { onClientGone } from "../../../lib/platform/index.ts";
import { parseJson } from "../../../lib/util/encoding/json-parse.ts";
import { KvorumError } from "../../../lib/util/errors.ts";
import {
  asJsonObject,
  asJsonObjects,
  isJsonArray,
  isJsonObject,
  type JsonObject,
  type JsonValue,
} from "../../../lib/util/json.ts";
import { mapValues } from "../../../lib/util/objects.ts";
import type { EngineRequest, EngineResponse } from "../../../model/workload/index.ts";
import { parseJsonBodyInSlices, readRequestBody } from "./body.ts";
import { withDataPlaneState } from "./data-plane-state.ts";
import type { EngineApiContext } from "./info.ts";
import { API_VERSION } from "./limits.ts";
import { proxyToEngine } from "./proxy.ts";
import { createEngineApiError, createEngineApiResponse } from "./response.ts";

/**
 * The label that holds a swarm network's ID. The task runner sets this label on the local Docker
 * network that implements the swarm network.
 */
const LABEL_NETWORK = "io.kvorum.network.id";

const LABEL_PREDEFINED = "com.docker.swarm.predefined";

export interface DockerNetworkRequest
  extends Pick<EngineRequest, "method" | "path" | "query" | "version"> {
  readonly request: IncomingMessage;
  readonly response: ServerResponse;
}

/**
 * Returns whether a request may involve swarm networks. Connecting a container to a network is left
 * to the engine.
 */
export function isNetworkRequest(method: string, path: string): boolean {
  return /^(GET \/networks(\/[^/]+)?|DELETE \/networks\/[^/]+|POST \/networks\/(create|prune))$/.test(
    `${method} ${path}`,
  );
}

/**
 * Handles a network request across both swarm and local networks. Returns `undefined` if it was
 * proxied to the engine.
 */
export async function handleNetworkRequest(
  context: EngineApiContext,
  call: DockerNetworkRequest,
): Promise<EngineResponse | undefined> {
  const { method, path } = call;
  if (context.port.state().state !== "active") return forwardToEngine(context, call);
  if (method === "GET" && path === "/networks") return list(context, call);
  if (path === "/networks/create") return create(context, call);
  if (path === "/networks/prune") return prune(context, call);
  return handleSingleNetwork(context, call);
}

/** Proxies the request to the local engine. Without an engine, there are no local networks. */
async function forwardToEngine(
  { engine, hidden }: EngineApiContext,
  { request, response, method, path }: DockerNetworkRequest,
  body?: Buffer,
): Promise<EngineResponse | undefined> {
  if (engine !== undefined) {
    await proxyToEngine(engine.address, request, response, body);
    return undefined;
  }
  if (hidden !== undefined) throw hidden;
  return method === "GET" && path === "/networks"
    ? createEngineApiResponse(200, [])
    : createEngineApiError(
        404,
        `network ${decodeURIComponent(path.slice("/networks/".length))} not found`,
      );
}

async function list(
  context: EngineApiContext,
  call: DockerNetworkRequest,
): Promise<EngineResponse> {
  const [cluster, local] = await Promise.all([
    callCluster(context, call).catch((error: unknown) => ignoreErrorOnWorker(context, error)),
    callEngine(context, call),
  ]);
  if (local !== undefined && local.status !== 200) return local;
  const locals = asJsonObjects(local?.body as JsonValue);
  if (cluster === undefined) return createEngineApiResponse(200, locals.map(asSwarmNetwork));
  if (cluster.status !== 200) return cluster;
  const shown = asJsonObjects(cluster.body as JsonValue);
  return createEngineApiResponse(200, [
    ...(await filterVisible(context, shown)),
    ...locals.filter((network) => getSwarmNetworkId(network) === undefined),
  ]);
}

/**
 * Ignores a cluster error on a worker, so that the worker can list its tasks' networks even when
 * there is no leader. Rethrows the error on a manager.
 */
function ignoreErrorOnWorker({ port }: EngineApiContext, error: unknown): undefined {
  if (port.state().manager || !(error instanceof KvorumError)) throw error;
}

/**
 * Presents a local Docker network as the swarm network that it implements, by replacing its ID,
 * driver and scope. Other networks are returned unchanged.
 */
function asSwarmNetwork(network: JsonObject): JsonObject {
  const id = getSwarmNetworkId(network);
  return id === undefined ? network : { ...network, Id: id, Driver: "overlay", Scope: "swarm" };
}

/**
 * Returns the swarm networks that are visible on this node. A manager sees all of them. A worker
 * sees the ingress network and the networks that its tasks use. Predefined networks are omitted,
 * because each engine already lists them.
 */
async function filterVisible(
  context: EngineApiContext,
  all: readonly JsonObject[],
): Promise<readonly JsonObject[]> {
  const networks = all.filter((network) => !isPredefined(network));
  if (context.port.state().manager) return networks;
  const localNetworks = await context.engine?.client.list(
    `/networks?filters=${encodeURIComponent(JSON.stringify({ label: [LABEL_NETWORK] }))}`,
  );
  const localIds = new Set(asJsonObjects(localNetworks).map(getSwarmNetworkId));
  return networks.filter(({ Id, Ingress }) => Ingress === true || localIds.has(String(Id)));
}

function isPredefined({ Labels }: JsonObject): boolean {
  return isJsonObject(Labels) && Labels[LABEL_PREDEFINED] !== undefined;
}

async function create(
  context: EngineApiContext,
  call: DockerNetworkRequest,
): Promise<EngineResponse | undefined> {
  const bytes = await readRequestBody(call.request);
  const body = await parseJsonBodyInSlices(call.request, bytes);
  const { Driver, Scope, Ingress, Name } = asJsonObject(body);
  if (Driver !== "overlay" && Scope !== "swarm" && Ingress !== true)
    return forwardToEngine(context, call, bytes);
  if (!context.port.state().manager)
    return createEngineApiError(
      403,
      "Cannot create a multi-host network from a worker node. Please create the network from a manager node.",
    );
  const taken =
    typeof Name === "string" && Name !== ""
      ? await callEngine(context, {
          ...call,
          method: "GET",
          path: `/networks/${encodeURIComponent(Name)}`,
          query: "",
        })
      : undefined;
  if (isLocal(taken) && getBodyObject(taken)["Name"] === Name)
    return createEngineApiError(409, `network with name ${Name} already exists`);
  return callCluster(context, call, body);
}

async function prune(
  context: EngineApiContext,
  call: DockerNetworkRequest,
): Promise<EngineResponse> {
  const local = await callEngine(context, call);
  if (local !== undefined && local.status !== 200) return local;
  const cluster = context.port.state().manager
    ? await callCluster(context, call)
    : createEngineApiResponse(200, {});
  const deleted = [cluster, local].flatMap((response) => {
    const names = getBodyObject(response)["NetworksDeleted"];
    return isJsonArray(names) ? names : [];
  });
  return createEngineApiResponse(200, { NetworksDeleted: deleted.length === 0 ? null : deleted });
}

/** Handles `GET` or `DELETE` of a single swarm or local network. */
async function handleSingleNetwork(
  context: EngineApiContext,
  call: DockerNetworkRequest,
): Promise<EngineResponse | undefined> {
  const text = decodeURIComponent(call.path.slice("/networks/".length));
  const getCall = { ...call, method: "GET" };
  const scope = new URLSearchParams(call.query).get("scope") ?? "";
  const [cluster, local] = await Promise.all([
    scope === "local" ? undefined : callCluster(context, getCall),
    scope === "swarm" ? undefined : callEngine(context, { ...getCall, query: "" }),
  ]);
  // After a swarm network is removed, its local Docker network remains until the task runner
  // deletes it. Report the network as not found in the meantime.
  if (cluster?.status === 404 && local?.status === 200 && !isLocal(local))
    return createEngineApiError(404, `network ${text} not found`);
  const found = getBodyObject(cluster?.status === 200 ? cluster : undefined);
  const isExplicitMatch = scope === "swarm" || found["Id"] === text;
  const [shared] =
    isExplicitMatch && isPredefined(found)
      ? [found]
      : await filterVisible(context, cluster?.status === 200 ? [found] : []);
  if (shared === undefined) {
    // The engine's 404 is final. A second request could find a copy of a swarm network that the
    // task runner has created since the lookup.
    const isMissing = local?.status === 404 || (cluster?.status === 200 && !isLocal(local));
    return isMissing
      ? createEngineApiError(404, `network ${text} not found`)
      : forwardToEngine(context, call);
  }
  if (isLocal(local)) {
    const [wanted, other] = [rank(getBodyObject(local), text), rank(shared, text)];
    if (wanted > other) return forwardToEngine(context, call);
    if (wanted === other)
      return createEngineApiError(400, `network ${text} is ambiguous (2 matches found on name)`);
  }
  if (call.method === "GET")
    return createEngineApiResponse(200, await withLocalDetails(context, call, shared));
  if (!context.port.state().manager)
    return createEngineApiError(
      403,
      `network ${text} belongs to the swarm: remove it on a manager`,
    );
  return callCluster(context, { ...call, path: `/networks/${String(shared["Id"])}` });
}

/** Ranks how well `text` identifies a network: 2 for its ID, 1 for its name, otherwise 0. */
function rank({ Id, Name }: JsonObject, text: string): number {
  return Id === text ? 2 : Name === text ? 1 : 0;
}

/**
 * Adds local containers, peers and endpoints to a swarm network's details. Does nothing unless a
 * container on this node uses the network.
 */
async function withLocalDetails(
  context: EngineApiContext,
  call: DockerNetworkRequest,
  { Peers, Services, ...shared }: JsonObject,
): Promise<JsonObject> {
  const local = getBodyObject(
    await callEngine(context, {
      ...call,
      path: `/networks/${encodeURIComponent(String(shared["Name"]))}`,
      query: "",
    }),
  );
  const { Containers } = local;
  if (
    getSwarmNetworkId(local) !== shared["Id"] ||
    !isJsonObject(Containers) ||
    Object.keys(Containers).length === 0
  )
    return shared;
  const services = isJsonObject(Services)
    ? { Services: withEndpoints(Services, Object.values(Containers).filter(isJsonObject)) }
    : {};
  const seen = {
    ...shared,
    Labels: shared["Labels"] ?? {},
    Containers,
    ...(Peers === undefined ? {} : { Peers }),
    ...services,
  };
  const programmed = await context.port.programmed?.(String(shared["Id"]));
  return programmed === undefined
    ? seen
    : withDataPlaneState(seen, programmed, context.port.state().nodeAddress);
}

/** Fills in the endpoint IDs of the tasks that run on this node. */
function withEndpoints(services: JsonObject, containers: readonly JsonObject[]): JsonObject {
  const endpoints = new Map(containers.map(({ Name, EndpointID = "" }) => [Name, EndpointID]));
  const known = (task: JsonObject): JsonObject => ({
    ...task,
    EndpointID: endpoints.get(task["Name"]) ?? task["EndpointID"] ?? "",
  });
  return mapValues(services, (service) =>
    isJsonObject(service)
      ? { ...service, Tasks: asJsonObjects(service["Tasks"]).map(known) }
      : service,
  );
}

function isLocal(found: EngineResponse | undefined): boolean {
  return found?.status === 200 && getSwarmNetworkId(getBodyObject(found)) === undefined;
}

/**
 * Returns the ID of the swarm network that a local network backs, or `undefined` if it is purely
 * local.
 */
function getSwarmNetworkId({ Labels }: JsonObject): string | undefined {
  const id = isJsonObject(Labels) ? Labels[LABEL_NETWORK] : undefined;
  return typeof id === "string" ? id : undefined;
}

/** Looks up a swarm network by name. Returns `undefined` if it does not exist. */
export async function findSwarmNetwork(
  { port }: EngineApiContext,
  name: string,
): Promise<JsonObject | undefined> {
  const { nodeId, state } = port.state();
  if (state !== "active") return undefined;
  const requested = {
    method: "GET",
    path: `/networks/${encodeURIComponent(name)}`,
    query: "",
    version: API_VERSION,
    body: undefined,
    registryAuth: "",
  };
  const { status, body } = await port.request({ ...requested, node: nodeId });
  return status === 200 && isJsonObject(body as JsonValue) ? (body as JsonObject) : undefined;
}

function callCluster(
  { port }: EngineApiContext,
  { method, path, query, version, response }: DockerNetworkRequest,
  body?: JsonValue,
): Promise<EngineResponse> {
  const request = {
    method,
    path,
    query,
    version,
    body,
    node: port.state().nodeId,
    registryAuth: "",
  };
  const onGone = (cancel: () => void): void => onClientGone(response, cancel);
  return port.request(request, method === "GET" ? onGone : undefined);
}

/** Calls the local engine. Returns `undefined` if this node has none. */
async function callEngine(
  { engine }: EngineApiContext,
  { method, path, query }: DockerNetworkRequest,
): Promise<EngineResponse | undefined> {
  if (engine === undefined) return undefined;
  const { status, body } = await engine.client.call({
    method,
    path: query === "" ? path : `${path}?${query}`,
  });
  return { status, body: body.length === 0 ? undefined : parseJson(body.toString("utf8")) };
}

function getBodyObject(response: EngineResponse | undefined): JsonObject {
  const body = response?.body as JsonValue | undefined;
  return asJsonObject(body);
}
