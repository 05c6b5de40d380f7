import type { EngineResponse, NetworkRow } from "../../../model/index.ts";
import type { SwarmView } from "../../../server/state/index.ts";
import {
  buildResponse,
  commitChanges,
  NO_CONTENT,
  type SwarmRequestContext,
  type SwarmRouteHandler,
} from "../call.ts";
import { notFound, rpcError, SwarmApiError } from "../errors.ts";
import { hasLabels, matchesFilter, matchesPrefixFilter, parseFilters } from "../filters.ts";
import { serializeNetwork } from "../json/network.ts";
import { parseBool, parseStrictFlag } from "../query.ts";
import { findNetwork, listRows } from "../references.ts";
import { serializeNetworkPeers } from "./peers.ts";

const FILTERS = ["driver", "type", "name", "id", "label", "scope", "dangling"];
/**
 * Label of the placeholders for each engine's built-in networks. Services can use them, but
 * listings show the engine's own networks instead.
 */
const PREDEFINED = "com.docker.swarm.predefined";

/**
 * Handles `GET /networks` for swarm-scoped networks. As in Docker, none counts as built-in or in
 * use.
 */
export function listNetworks(call: Pick<SwarmRequestContext, "view" | "query">): EngineResponse {
  const filters = parseFilters(call, FILTERS);
  const networks = listRows(call.view.networks).filter(
    ({ id, spec }) =>
      spec.Labels[PREDEFINED] !== "true" &&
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
export const removeNetwork: SwarmRouteHandler = async (call) => {
  const network = requireNetwork(call);
  const { spec, id, modifyIndex } = network;
  if (spec.Labels[PREDEFINED] === "true")
    throw new SwarmApiError(403, `${spec.Name} is a pre-defined network and cannot be removed`);
  const user = describeNetworkUse(call.view, network);
  if (user !== undefined) throw rpcError("FailedPrecondition", user);
  await commitChanges(call, { table: "networks", seen: modifyIndex, delete: id });
  return NO_CONTENT;
};

/** Handles `POST /networks/prune`, which removes unused networks. */
export const pruneNetworks: SwarmRouteHandler = async (call) => {
  const filters = parseFilters(call, ["label", "label!", "until"]);
  const until = Number((filters.get("until") ?? [])[0] ?? Number.POSITIVE_INFINITY);
  const unused = listRows(call.view.networks).filter(
    (network) =>
      !network.spec.Ingress &&
      network.spec.Labels[PREDEFINED] !== "true" &&
      hasLabels(filters, "label", network.spec.Labels) &&
      (filters.get("label!") ?? []).every(
        (label) => !hasLabels(new Map([["label", [label]]]), "label", network.spec.Labels),
      ) &&
      !(network.createdAt / 1000 > until) &&
      describeNetworkUse(call.view, network) === undefined,
  );
  if (unused.length > 0)
    await commitChanges(
      call,
      ...unused.map(
        ({ id, modifyIndex }) => ({ table: "networks", seen: modifyIndex, delete: id }) as const,
      ),
    );
  return buildResponse(200, { NetworksDeleted: unused.map(({ spec }) => spec.Name) });
};

function requireNetwork({ view, id }: SwarmRequestContext): NetworkRow {
  const network = findNetwork(view, id);
  if (network === undefined) throw notFound(`network ${id} not found`);
  return network;
}

/**
 * Returns SwarmKit's error message for a network that is in use, or `undefined` if it is unused.
 */
function describeNetworkUse(
  view: SwarmView,
  { id, spec, containers = [] }: NetworkRow,
): string | undefined {
  if (spec.Ingress) {
    const user = listRows(view.services).find((service) =>
      (service.spec.EndpointSpec?.Ports ?? []).some(({ PublishMode }) => PublishMode === "ingress"),
    );
    return user === undefined
      ? undefined
      : `ingress network cannot be removed because service ${user.id} depends on it`;
  }
  const attached = (networks: readonly { readonly Target?: string }[] = []): boolean =>
    networks.some(({ Target }) => Target === id);
  const service = listRows(view.services).find(
    (row) => attached(row.spec.TaskTemplate.Networks) || attached(row.spec.Networks),
  );
  if (service !== undefined) return `network ${id} is in use by service ${service.id}`;
  const [container] = containers;
  if (container === undefined) return undefined;
  const [name] = container.names ?? [];
  const which = name === undefined ? "a container" : `container ${name}`;
  return `network ${id} is in use by ${which} with the address ${container.address} on node ${container.nodeId}`;
}
