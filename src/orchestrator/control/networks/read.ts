import type { EngineResponse, NetworkRow } from "../../../model/index.ts";
import type { SwarmView } from "../../../server/state/index.ts";
import { answer, type Call, type Handler, NO_CONTENT, write } from "../call.ts";
import { EngineFault, notFound, refusal } from "../fault.ts";
import { beginsWithOneOf, filtersOf, hasLabels, isOneOf } from "../filters.ts";
import { networkJson } from "../json/network.ts";
import { parseBool, strictFlag } from "../query.ts";
import { findNetwork, rowsOf } from "../references.ts";
import { peersJson } from "./peers.ts";

const FILTERS = ["driver", "type", "name", "id", "label", "scope", "dangling"];
/** What every engine has for itself too: services can be told to use it, but lists show each engine's own. */
const PREDEFINED = "com.docker.swarm.predefined";

/** `GET /networks`: those that all nodes share. None is built into an engine, and none counts as used, as in Docker. */
export function listNetworks(call: Pick<Call, "view" | "query">): EngineResponse {
  const filters = filtersOf(call, FILTERS);
  const networks = rowsOf(call.view.networks).filter(
    ({ id, spec }) =>
      spec.Labels[PREDEFINED] !== "true" &&
      isOneOf(filters, "name", spec.Name) &&
      beginsWithOneOf(filters, "id", id) &&
      hasLabels(filters, "label", spec.Labels) &&
      isOneOf(filters, "driver", spec.Driver) &&
      isOneOf(filters, "scope", "swarm") &&
      isOneOf(filters, "type", "custom") &&
      (filters.get("dangling") ?? []).every((text) => parseBool(text) !== false),
  );
  return answer(200, networks.map(networkJson));
}

/** `GET /networks/{id}` */
export const inspectNetwork: Handler = (call) => {
  const network = found(call);
  return answer(200, { ...networkJson(network), ...peersJson(call.view, network, strictFlag(call, "verbose")) });
};

/** `DELETE /networks/{id}` */
export const removeNetwork: Handler = async (call) => {
  const network = found(call);
  const { spec, id, modifyIndex } = network;
  if (spec.Labels[PREDEFINED] === "true") throw new EngineFault(403, `${spec.Name} is a pre-defined network and cannot be removed`);
  const user = userOf(call.view, network);
  if (user !== undefined) throw refusal("FailedPrecondition", user);
  await write(call, { table: "networks", seen: modifyIndex, delete: id });
  return NO_CONTENT;
};

/** `POST /networks/prune`: removes those that nobody uses. */
export const pruneNetworks: Handler = async (call) => {
  const filters = filtersOf(call, ["label", "label!", "until"]);
  const until = Number((filters.get("until") ?? [])[0] ?? Number.POSITIVE_INFINITY);
  const unused = rowsOf(call.view.networks).filter(
    (network) =>
      !network.spec.Ingress &&
      network.spec.Labels[PREDEFINED] !== "true" &&
      hasLabels(filters, "label", network.spec.Labels) &&
      (filters.get("label!") ?? []).every((label) => !hasLabels(new Map([["label", [label]]]), "label", network.spec.Labels)) &&
      !(network.createdAt / 1000 > until) &&
      userOf(call.view, network) === undefined,
  );
  if (unused.length > 0) await write(call, ...unused.map(({ id, modifyIndex }) => ({ table: "networks", seen: modifyIndex, delete: id }) as const));
  return answer(200, { NetworksDeleted: unused.map(({ spec }) => spec.Name) });
};

function found({ view, id }: Call): NetworkRow {
  const network = findNetwork(view, id);
  if (network === undefined) throw notFound(`network ${id} not found`);
  return network;
}

/** Who uses a network, in SwarmKit's words; `undefined`: nobody. */
function userOf(view: SwarmView, { id, spec, containers = [] }: NetworkRow): string | undefined {
  if (spec.Ingress) {
    const user = rowsOf(view.services).find((service) => (service.spec.EndpointSpec?.Ports ?? []).some(({ PublishMode }) => PublishMode === "ingress"));
    return user === undefined ? undefined : `ingress network cannot be removed because service ${user.id} depends on it`;
  }
  const attached = (networks: readonly { readonly Target?: string }[] = []): boolean => networks.some(({ Target }) => Target === id);
  const service = rowsOf(view.services).find((row) => attached(row.spec.TaskTemplate.Networks) || attached(row.spec.Networks));
  if (service !== undefined) return `network ${id} is in use by service ${service.id}`;
  const [container] = containers;
  if (container === undefined) return undefined;
  const [name] = container.names ?? [];
  const which = name === undefined ? "a container" : `container ${name}`;
  return `network ${id} is in use by ${which} with the address ${container.address} on node ${container.nodeId}`;
}
