// Keeps a restore from returning a claim to an empty volume.
import { appendToGroup } from "../../../lib/util/collections/maps.ts";
import {
  type EngineVolume,
  getVolumeLocalName,
  isEngineManagedVolume,
  isFromSameNamespace,
  isSameMachine,
  type NodeRow,
  toVolumeNodeRef,
  type VolumeRow,
} from "../../../model/workload/index.ts";
import { listRowsByIndexGroup } from "../objects/trees.ts";
import type { Steps } from "../steps.ts";
import { putRow, type Restore } from "./context.ts";

interface ReportedCopy {
  readonly node: NodeRow;
  readonly volume: EngineVolume;
}

/**
 * Binds each restored claim whose volume is empty to the data of a later claim of the same name. A
 * new claim does not adopt an empty volume, so it has one of its own. Only nodes of log version 4
 * have an inventory.
 */
export function* replaceEmptyClaimVolumes(restore: Restore): Steps {
  const { rows, groups } = restore.restored.objects;
  const empty = new Set<string>();
  /** The volumes with data that no restored row describes, by the name of their claim. */
  const unowned = new Map<string, ReportedCopy[]>();
  for (const node of restore.current.objects.rows.nodes.valuesUnder(""))
    for (const volume of node.inventory?.volumes ?? []) {
      yield 1;
      const { name, localName, isEmpty } = volume;
      const owners = listRowsByIndexGroup(
        { rows: rows.volumes, groups },
        "volumes",
        "local",
        localName,
        1,
      );
      if (isEmpty === true) empty.add(`${node.id} ${localName}`);
      else if (name !== undefined && owners.length === 0)
        appendToGroup(unowned, name, { node, volume });
    }
  for (const [name, namesakes] of unowned) {
    yield 1;
    const row = rows.volumes.get(
      restore.restored.objects.findId("volumes", name.toLowerCase()) ?? "",
    );
    if (row?.binding === undefined || !isReplaceableClaim(row)) continue;
    const copies = namesakes.filter(({ volume }) => isFromSameNamespace(row, volume));
    const live = findLiveCopy(copies);
    if (live === undefined || !empty.has(`${row.binding.nodeId} ${getVolumeLocalName(row)}`))
      continue;
    const { localName: LocalName, generation = 0 } = live.volume;
    const binding = { ...toVolumeNodeRef(live.node.id, live.node), index: restore.index };
    const { nodeId, agentId, hostname } = row.binding;
    // The entry for the previous node also keeps the restored pod from starting there.
    const others = [
      { nodeId, agentId, hostname },
      ...copies.map(({ node }) => toVolumeNodeRef(node.id, node)),
    ];
    const staleCopies = [...new Map(others.map((one) => [one.nodeId, one])).values()]
      .filter((one) => !isSameMachine(one, binding))
      .map((one) => ({ ...one, since: row.updatedAt }));
    const spec = { ...row.spec, LocalName };
    putRow(restore, "volumes", {
      ...row,
      spec,
      binding,
      generation,
      staleCopies,
      data: "required",
    });
  }
}

/** Stale copies are found by the volume's local name, so it cannot change while they exist. */
function isReplaceableClaim(row: VolumeRow): boolean {
  const isClaim = row.spec.Owner?.FrontEnd === "kubernetes" && isEngineManagedVolume(row);
  return isClaim && row.removing !== true && !row.staleCopies?.length;
}

/** Returns the copy that a volume moved to last, or `undefined` if the user must choose. */
function findLiveCopy(copies: readonly ReportedCopy[]): ReportedCopy | undefined {
  const getGeneration = ({ volume }: ReportedCopy): number => volume.generation ?? 0;
  const [newest, ...others] = copies.toSorted((a, b) => getGeneration(b) - getGeneration(a));
  if (newest === undefined) return undefined;
  const isOlderCopy = (copy: ReportedCopy): boolean =>
    copy.volume.localName === newest.volume.localName &&
    getGeneration(copy) < getGeneration(newest);
  return others.every(isOlderCopy) ? newest : undefined;
}
