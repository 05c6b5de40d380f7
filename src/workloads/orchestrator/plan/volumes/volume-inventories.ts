import { SetMap } from "../../../../lib/util/collections/set-map.ts";
import type { EngineVolume, NodeRow } from "../../../../model/workload/index.ts";
import { hasLeftCluster } from "../node-status.ts";

/** A volume that a node has reported. */
export interface ReportedVolume {
  readonly nodeId: string;
  readonly volume: EngineVolume;
}

const INDEXED_FIELDS = ["localName", "id", "name", "service"] as const;

/** Indexes the volumes that the nodes have reported. */
export class InventoryIndex {
  readonly #byField = new SetMap<string, ReportedVolume>();
  readonly #byNode = new Map<string, ReadonlyMap<string, ReportedVolume>>();
  readonly #unreported = new Map<string, NodeRow>();

  /** The nodes that may hold volumes, and will report them, but have not done so yet. */
  get unreported(): Iterable<NodeRow> {
    return this.#unreported.values();
  }

  put(nodeId: string, node: NodeRow | undefined): void {
    for (const reported of this.#byNode.get(nodeId)?.values() ?? [])
      for (const key of listKeys(reported.volume)) this.#byField.delete(key, reported);
    this.#byNode.delete(nodeId);
    this.#unreported.delete(nodeId);
    if (node === undefined) return;
    if (node.inventory === undefined) {
      if (willReportVolumes(node)) this.#unreported.set(nodeId, node);
      return;
    }
    const all = node.inventory.volumes.map((volume) => ({ nodeId, volume }));
    this.#byNode.set(nodeId, new Map(all.map((one) => [one.volume.localName, one])));
    for (const reported of all)
      for (const key of listKeys(reported.volume)) this.#byField.add(key, reported);
  }

  get(nodeId: string, localName: string): EngineVolume | undefined {
    return this.#byNode.get(nodeId)?.get(localName)?.volume;
  }

  list(field: (typeof INDEXED_FIELDS)[number], value: string): readonly ReportedVolume[] {
    return [...this.#byField.get(`${field} ${value}`)];
  }
}

function listKeys(volume: EngineVolume): readonly string[] {
  return INDEXED_FIELDS.flatMap((field) =>
    volume[field] === undefined ? [] : [`${field} ${volume[field]}`],
  );
}

/**
 * Reports whether a node's silence means that its data is unknown. A node without an engine has no
 * volumes.
 */
export function willReportVolumes(node: NodeRow): boolean {
  const { description, status } = node;
  if (description === undefined) return status.state === "unknown";
  return description.ReportsVolumes === true && !hasLeftCluster(node);
}
