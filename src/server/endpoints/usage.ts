import type { CatalogUsage } from "../../model/index.ts";
import { type IndexedResult, PageScan, type StateStore, type WatchSet } from "../state/index.ts";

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
  // Take only the index from the list of instances, because joining them is what takes time.
  const { index } = state.dump.instances({}, watch, PageScan.probe(0));
  const instances = state.tables.services.rows.valuesUnder("");
  const names = new Set<string>();
  const meshInstances = new Map(MESH_KINDS.map((kind) => [kind, 0]));
  let plainInstances = 0;
  for (const service of instances) {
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
