import { type EngineResponse, isPredefinedNetwork, type NetworkRow } from "../../../model/index.ts";
import {
  buildResponse,
  NO_CONTENT,
  type SwarmRequestContext,
  type SwarmRouteHandler,
} from "../call.ts";
import { notFound } from "../errors.ts";
import { hasLabels, matchesFilter, matchesPrefixFilter, parseFilters } from "../filters.ts";
import { serializeNetwork } from "../json/network.ts";
import { parseBool, parseStrictFlag } from "../query.ts";
import { findNetwork, listRows } from "../references.ts";
import { serializeNetworkPeers } from "./peers.ts";
import { deleteNetwork, describeNetworkUse } from "./remove.ts";

const FILTERS = ["driver", "type", "name", "id", "label", "scope", "dangling"];

/**
 * Handles `GET /networks` for swarm-scoped networks. As in Docker, filters treat every swarm
 * network as user-defined and unused.
 */
export function listNetworks(call: Pick<SwarmRequestContext, "view" | "query">): EngineResponse {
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
  return buildResponse(200, networks.map(serializeNetwork));
}

/** `GET /networks/{id}` */
export const inspectNetwork: SwarmRouteHandler = (call) => {
  const network = requireNetwork(call);
  return buildResponse(200, {
    ...serializeNetwork(network),
    ...serializeNetworkPeers(call.view, network, parseStrictFlag(call, "verbose")),
  });
};

/** `DELETE /networks/{id}` */
export const removeNetwork: SwarmRouteHandler = (call) => {
  deleteNetwork(call.tx, requireNetwork(call));
  return NO_CONTENT;
};

/** Handles `POST /networks/prune`, which removes unused networks. */
export const pruneNetworks: SwarmRouteHandler = (call) => {
  const filters = parseFilters(call, ["label", "label!", "until"]);
  const until = Number((filters.get("until") ?? [])[0] ?? Number.POSITIVE_INFINITY);
  const unused = listRows(call.view.networks).filter(
    (network) =>
      !network.spec.Ingress &&
      !isPredefinedNetwork(network) &&
      network.spec.Owner?.FrontEnd !== "kubernetes" &&
      hasLabels(filters, "label", network.spec.Labels) &&
      (filters.get("label!") ?? []).every(
        (label) => !hasLabels(new Map([["label", [label]]]), "label", network.spec.Labels),
      ) &&
      !(network.createdAt / 1000 > until) &&
      describeNetworkUse(call.view, network) === undefined,
  );
  for (const network of unused) deleteNetwork(call.tx, network);
  return buildResponse(200, { NetworksDeleted: unused.map(({ spec }) => spec.Name) });
};

function requireNetwork({ view, id }: SwarmRequestContext): NetworkRow {
  const network = findNetwork(view, id);
  if (network === undefined) throw notFound(`network ${id} not found`);
  return network;
}
