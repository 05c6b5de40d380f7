import { isOlderApiVersion } from "../../../../../lib/util/api-version.ts";
import { parseGoBool } from "../../../../../lib/util/encoding/go-quote.ts";
import {
  type EngineResponse,
  isPredefinedNetwork,
  type NetworkRow,
} from "../../../../../model/workload/index.ts";
import {
  matchesFilter,
  matchesLabelFilter,
  matchesPrefixFilter,
  parseFilters,
} from "../filters.ts";
import { serializeNetwork } from "../json/network.ts";
import { type ListRequest, respondWithList } from "../list.ts";
import { parseStrictBoolParam } from "../query.ts";
import { buildResponse, type RoutedRequest, type SwarmQueryHandler } from "../request-context.ts";

type NetworkListRequest = ListRequest & Pick<RoutedRequest, "query">;

const FILTERS = ["driver", "type", "name", "id", "label", "scope", "dangling"];

/**
 * Handles `GET /networks` for swarm-scoped networks. As in Docker, filters treat every swarm
 * network as user-defined and unused.
 */
export function listNetworks(
  call: NetworkListRequest,
  networks: Iterable<NetworkRow>,
): Promise<EngineResponse> {
  const filters = parseFilters(call, FILTERS);
  const matches = ({ id, spec }: NetworkRow): boolean =>
    !isPredefinedNetwork({ spec }) &&
    matchesFilter(filters, "name", spec.Name) &&
    matchesPrefixFilter(filters, "id", id) &&
    matchesLabelFilter(filters, "label", spec.Labels) &&
    matchesFilter(filters, "driver", spec.Driver) &&
    matchesFilter(filters, "scope", "swarm") &&
    matchesFilter(filters, "type", "custom") &&
    (filters.get("dangling") ?? []).every((text) => parseGoBool(text) !== false);
  return respondWithList(call, networks, (network) =>
    matches(network) ? serializeNetwork(network, call.request.version) : undefined,
  );
}

/** `GET /networks/{id}` */
export const inspectNetwork: SwarmQueryHandler = async (call) => {
  const { version } = call.request;
  const { network, subnets, peers, services } = await call.ask("Network.Describe", {
    target: call.id,
    withSubnets: !isOlderApiVersion(version, "1.52"),
    withServices: parseStrictBoolParam(call, "verbose"),
  });
  return buildResponse(200, {
    ...serializeNetwork(network, version),
    ...(subnets && { Status: { IPAM: { Subnets: subnets } } }),
    Peers: peers,
    ...(services && { Services: services }),
  });
};
