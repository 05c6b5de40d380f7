import { type EngineResponse, isPredefinedNetwork } from "../../../../model/index.ts";
import { listRows, requireNetwork } from "../../../../orchestrator/index.ts";
import { isOlderApiVersion } from "../api-version.ts";
import {
  matchesFilter,
  matchesLabelFilter,
  matchesPrefixFilter,
  parseFilters,
} from "../filters.ts";
import { serializeNetwork } from "../json/network.ts";
import { parseBool, parseStrictBoolParam } from "../query.ts";
import { buildResponse, type SwarmReadContext, type SwarmReadHandler } from "../request-context.ts";
import { serializeNetworkPeers } from "./peers.ts";
import { serializeNetworkStatus } from "./status.ts";

const FILTERS = ["driver", "type", "name", "id", "label", "scope", "dangling"];

/**
 * Handles `GET /networks` for swarm-scoped networks. As in Docker, filters treat every swarm
 * network as user-defined and unused.
 */
export function listNetworks(
  call: Pick<SwarmReadContext, "view" | "query" | "request">,
): EngineResponse {
  const filters = parseFilters(call, FILTERS);
  const networks = listRows(call.view.networks).filter(
    ({ id, spec }) =>
      !isPredefinedNetwork({ spec }) &&
      matchesFilter(filters, "name", spec.Name) &&
      matchesPrefixFilter(filters, "id", id) &&
      matchesLabelFilter(filters, "label", spec.Labels) &&
      matchesFilter(filters, "driver", spec.Driver) &&
      matchesFilter(filters, "scope", "swarm") &&
      matchesFilter(filters, "type", "custom") &&
      (filters.get("dangling") ?? []).every((text) => parseBool(text) !== false),
  );
  return buildResponse(
    200,
    networks.map((network) => serializeNetwork(network, call.request.version)),
  );
}

/** `GET /networks/{id}` */
export const inspectNetwork: SwarmReadHandler = (call) => {
  const network = requireNetwork(call.view, call.id);
  return buildResponse(200, {
    ...serializeNetwork(network, call.request.version),
    ...(!isOlderApiVersion(call.request.version, "1.52") && {
      Status: serializeNetworkStatus(call.view, network),
    }),
    ...serializeNetworkPeers(call.view, network, parseStrictBoolParam(call, "verbose")),
  });
};
