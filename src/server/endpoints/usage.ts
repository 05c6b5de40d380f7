import type { CatalogUsage } from "../../model/index.ts";
import type { IndexedResult, StateStore, WatchSet } from "../state/index.ts";

const MESH_KINDS = [
  "api-gateway",
  "connect-native",
  "connect-proxy",
  "ingress-gateway",
  "mesh-gateway",
  "terminating-gateway",
];

/** Counts the nodes, services and instances in the catalog. */
export function readCatalogUsage(state: StateStore, watch?: WatchSet): IndexedResult<CatalogUsage> {
  const { index, value: instances } = state.dump.instances({}, watch);
  const names = new Set<string>();
  const meshInstances = new Map(MESH_KINDS.map((kind) => [kind, 0]));
  let plainInstances = 0;
  for (const { service } of instances) {
    names.add(service.service.toLowerCase());
    if (service.kind === "" && service.service !== "consul") plainInstances++;
    const kind = service.kind || (service.connect === undefined ? "" : "connect-native");
    const count = meshInstances.get(kind);
    if (count !== undefined) meshInstances.set(kind, count + 1);
  }
  const value = {
    nodes: state.tables.nodes.rows.size,
    services: names.size,
    instances: instances.length,
    plainInstances,
    meshInstances: Object.fromEntries(meshInstances),
  };
  return { index, value };
}
