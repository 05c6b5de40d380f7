import { type EngineResponse, isPredefinedNetwork } from "../../../../model/index.ts";
import { listRows, requireNetwork } from "../../../../orchestrator/index.ts";
import { isOlderApiVersion } from "../api-version.ts";
import { buildResponse, type ReadContext, type ReadHandler } from "../call.ts";
import { hasLabels, matchesFilter, matchesPrefixFilter, parseFilters } from "../filters.ts";
import { serializeNetwork } from "../json/network.ts";
import { parseBool, parseStrictFlag } from "../query.ts";
import { serializeNetworkPeers } from "./peers.ts";
import { serializeNetworkStatus } from "./status.ts";

const FILTERS = ["driver", "type", "name", "id", "label", "scope", "dangling"];

/**
 * Handles `GET /networks` for swarm-scoped networks. As in Docker, filters treat every swarm
 * network as user-defined and unused.
 */
export function listNetworks(
  call: Pick<ReadContext, "view" | "query" | "request">,
): EngineResponse {
  const filters = parseFilters(call, FILTERS);
  const networks = listRows(call.view.networks).filter(
    ({ id, spec }) =>
      !isPredefinedNetwork({ spec }) &&
      matchesFilter(filters, "name", spec.Name) &&
      matchesPrefixFilter(filters, "id", id) &&
      hasLabels(filters, "label", spec.Labels) &&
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
export const inspectNetwork: ReadHandler = (call) => {
  const network = requireNetwork(call.view, call.id);
  return buildResponse(200, {
    ...serializeNetwork(network, call.request.version),
    ...(!isOlderApiVersion(call.request.version, "1.52") && {
      Status: serializeNetworkStatus(call.view, network),
    }),
    ...serializeNetworkPeers(call.view, network, parseStrictFlag(call, "verbose")),
  });
};
