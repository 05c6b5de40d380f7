import { TimeSlicer } from "../../../../lib/platform/index.ts";
import {
  type EngineResponse,
  isPredefinedNetwork,
  type NetworkRow,
} from "../../../../model/workload/index.ts";
import { requireNetwork } from "../../../../orchestrator/index.ts";
import { isOlderApiVersion } from "../api-version.ts";
import {
  matchesFilter,
  matchesLabelFilter,
  matchesPrefixFilter,
  parseFilters,
} from "../filters.ts";
import { serializeNetwork } from "../json/network.ts";
import { iterateRows, type ListRequest, respondWithList } from "../list.ts";
import { parseBool, parseStrictBoolParam } from "../query.ts";
import { buildResponse, type SwarmReadContext, type SwarmReadHandler } from "../request-context.ts";
import { serializeNetworkPeers } from "../../../../orchestrator/queries/network-peers.ts";
import { serializeNetworkStatus } from "../../../../orchestrator/queries/network-status.ts";

type NetworkListRequest = ListRequest & Pick<SwarmReadContext, "view" | "query">;

const FILTERS = ["driver", "type", "name", "id", "label", "scope", "dangling"];

/**
 * Handles `GET /networks` for swarm-scoped networks. As in Docker, filters treat every swarm
 * network as user-defined and unused.
 */
export function listNetworks(call: NetworkListRequest): Promise<EngineResponse> {
  const filters = parseFilters(call, FILTERS);
  const matches = ({ id, spec }: NetworkRow): boolean =>
    !isPredefinedNetwork({ spec }) &&
    matchesFilter(filters, "name", spec.Name) &&
    matchesPrefixFilter(filters, "id", id) &&
    matchesLabelFilter(filters, "label", spec.Labels) &&
    matchesFilter(filters, "driver", spec.Driver) &&
    matchesFilter(filters, "scope", "swarm") &&
    matchesFilter(filters, "type", "custom") &&
    (filters.get("dangling") ?? []).every((text) => parseBool(text) !== false);
  return respondWithList(call, iterateRows(call.view.networks), (network) =>
    matches(network) ? serializeNetwork(network, call.request.version) : undefined,
  );
}

/** `GET /networks/{id}` */
export const inspectNetwork: SwarmReadHandler = async (call) => {
  const { view, request, context } = call;
  const network = requireNetwork(view, call.id);
  const slices = new TimeSlicer(context.platform.clock);
  const verbose = parseStrictBoolParam(call, "verbose");
  return buildResponse(200, {
    ...serializeNetwork(network, request.version),
    ...(!isOlderApiVersion(request.version, "1.52") && {
      Status: await slices.drive(serializeNetworkStatus(view, network)),
    }),
    ...(await slices.drive(serializeNetworkPeers(view, network, verbose))),
  });
};
