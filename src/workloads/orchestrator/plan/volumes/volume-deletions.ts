// Warns when a task creates a volume in the place of one that a user has deleted through Docker.

import { type Explanation, explain } from "../../../../model/index.ts";
import {
  getVolumeLocalName,
  isAbsentFromNode,
  listPersistentVolumes,
  listSlotStorage,
  type NodeRow,
  type TaskRow,
  toVolumeNodeRef,
} from "../../../../model/workload/index.ts";
import type { ServiceDraft } from "../draft.ts";
import { usesVolumes } from "./volumes.ts";

/** Returns a warning for each deleted volume of a task. Call this before `attachVolumes`. */
export function listEmptyStartWarnings(
  draft: ServiceDraft,
  task: TaskRow,
  node: NodeRow,
): readonly Explanation[] {
  const { volumes } = draft.planState;
  if (!usesVolumes(draft.service, task)) return [];
  const declared = listPersistentVolumes(task).flatMap(
    ({ volumeName }) => volumes.find(volumeName) ?? [],
  );
  const names = [
    ...declared.map(getVolumeLocalName),
    ...listSlotStorage(draft.service, task, node).map(({ localName }) => localName),
  ];
  const wasDeleted = (name: string): boolean => {
    const row = volumes.findPlace(name, toVolumeNodeRef(node.id, node))?.row;
    if (row === undefined)
      return volumes.wasDeleted(name) && volumes.inventories.get(node.id, name) === undefined;
    // The data of a global service is not marked as required.
    const hasBeenUsed = row.data === "removable" || task.slot === 0;
    return hasBeenUsed && isAbsentFromNode(row, node);
  };
  return names.filter(wasDeleted).map((name) => explain("volume-started-empty", { volume: name }));
}
