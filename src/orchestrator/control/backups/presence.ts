import { getVolumeLocalName, type NodeRow, type VolumeRow } from "../../../model/workload/index.ts";
import type { WorkloadStateView } from "../../../server/state/index.ts";

/** Reports whether a volume has been used, but its node is gone or lacks the data. */
export function isDataMissing(view: WorkloadStateView, row: VolumeRow): boolean {
  if (!row.binding?.nodeId) return false;
  const node = view.nodes.get(row.binding.nodeId);
  if (node === undefined) return true;
  const isKnown = node.inventory !== undefined && node.inventory.isPartial !== true;
  return row.data === "required" && isKnown && !holdsLocalName(node, row);
}

export function holdsLocalName({ inventory }: NodeRow, row: VolumeRow): boolean {
  const wanted = getVolumeLocalName(row);
  return inventory?.volumes.some(({ localName }) => localName === wanted) === true;
}
