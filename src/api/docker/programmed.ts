import { isJsonArray, isJsonObject, type JsonObject } from "../../lib/util/json.ts";
import type { EngineRequest, EngineResponse, ProgrammedNetwork } from "../../model/index.ts";
import type { SwarmPort } from "./ports.ts";

/** A network of the cluster with what this node has programmed of it, in place of what the cluster knows. Only the cluster has names for nodes. */
export function withProgrammed(network: JsonObject, { addresses, virtualIps }: ProgrammedNetwork, ownAddress: string): JsonObject {
  const known = isJsonArray(network["Peers"]) ? network["Peers"].filter(isJsonObject) : [];
  const nodes = [...new Set([ownAddress, ...Object.values(addresses)])];
  const Peers = nodes.map((node) => ({ Name: known.find(({ IP }) => IP === node)?.["Name"] ?? "", IP: node }));
  return { ...network, Peers, Addresses: { ...addresses }, VirtualIPs: Object.fromEntries(Object.entries(virtualIps).map(([ip, tasks]) => [ip, [...tasks]])) };
}

/** Adds to an answer of the leader what this node knows better: only `GET /networks/{id}` has such. */
export async function asSeenBy(port: SwarmPort, { method, path }: EngineRequest, response: EngineResponse): Promise<EngineResponse> {
  const body = response.body as JsonObject | undefined;
  if (method !== "GET" || response.status !== 200 || !/^\/networks\/[^/]+$/.test(path) || !isJsonObject(body)) return response;
  const programmed = await port.programmed?.(String(body["Id"]));
  return programmed === undefined ? response : { ...response, body: withProgrammed(body, programmed, port.state().nodeAddress) };
}
