import { asJsonObjects, isJsonObject, type JsonObject } from "../../../lib/util/json.ts";
import { mapValues } from "../../../lib/util/objects.ts";
import type {
  EngineRequest,
  EngineResponse,
  KernelNetworkState,
} from "../../../model/workload/index.ts";
import type { SwarmNodeApi } from "./interfaces.ts";

/**
 * Replaces a swarm network's peers and addresses with this node's data plane state. Peer names
 * still come from the cluster.
 */
export function withDataPlaneState(
  network: JsonObject,
  { addresses, virtualIps }: KernelNetworkState,
  ownAddress: string,
): JsonObject {
  const known = asJsonObjects(network["Peers"]);
  const nodes = [...new Set([ownAddress, ...Object.values(addresses)])];
  const Peers = nodes.map((node) => ({
    Name: known.find(({ IP }) => IP === node)?.["Name"] ?? "",
    IP: node,
  }));
  return {
    ...network,
    Peers,
    Addresses: { ...addresses },
    VirtualIPs: mapValues(virtualIps, (tasks) => [...tasks]),
  };
}

/**
 * Adds this node's data plane state to the leader's response to `GET /networks/{id}`. Other
 * responses are unchanged.
 */
export async function addLocalNetworkState(
  swarm: SwarmNodeApi,
  { method, path }: EngineRequest,
  response: EngineResponse,
): Promise<EngineResponse> {
  const body = response.body as JsonObject | undefined;
  if (
    method !== "GET" ||
    response.status !== 200 ||
    !/^\/networks\/[^/]+$/.test(path) ||
    !isJsonObject(body)
  )
    return response;
  const programmed = await swarm.programmed?.(String(body["Id"]));
  return programmed === undefined
    ? response
    : { ...response, body: withDataPlaneState(body, programmed, swarm.state().nodeAddress) };
}
