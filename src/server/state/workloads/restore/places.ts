// Compares the nodes on which volumes have their data.

import {
  isSameMachine,
  type NodeRow,
  type VolumeNodeRef,
  type VolumeRow,
} from "../../../../model/workload/index.ts";

export function hasCopy(node: NodeRow | undefined, localName: string): boolean {
  return node?.inventory?.volumes.some((volume) => volume.localName === localName) ?? false;
}

function listPlaces({ binding, staleCopies = [] }: VolumeRow): readonly VolumeNodeRef[] {
  return binding?.nodeId ? [binding, ...staleCopies] : staleCopies;
}

/** Reports whether a volume has its data, or a stale copy, on a node. */
export function isOnNode(row: VolumeRow, node: VolumeNodeRef): boolean {
  return listPlaces(row).some((place) => isSameMachine(place, node));
}

export function sharesNode(a: VolumeRow, b: VolumeRow): boolean {
  return listPlaces(a).some((place) => isOnNode(b, place));
}
