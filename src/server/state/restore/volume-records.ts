// Carries the record of every volume across a restore, which changes definitions but no disk.
import { appendToGroup } from "../../../lib/util/collections/maps.ts";
import {
  ENGINE_VOLUME_LABELS,
  getVolumeLocalName,
  getVolumeNamespaceUid,
  isEndedState,
  isEngineManagedVolume,
  type VolumeRow,
} from "../../../model/workload/index.ts";
import type { Steps } from "../steps.ts";
import { listRows, putRow, type Restore } from "./context.ts";
import { hasCopy, isOnNode, sharesNode } from "./slots.ts";

/**
 * Gives each volume of the backup its current node, state and slots, and keeps the records that the
 * backup lacks. The backup's record counts only for a volume that has no current one.
 */
export function* keepVolumeRecords(restore: Restore): Steps {
  const { current, restored, knownVolumes } = restore;
  /** The backup's rows that have no current record so far, by ID. */
  const unmatched = new Map<string, VolumeRow>();
  for (const row of listRows(restored, "volumes")) {
    yield 1;
    // A deletion that has finished must not hit a newer volume of the same name.
    if (row.removing && !current.objects.rows.volumes.get(row.id)?.removing)
      restored.objects.remove("volumes", row.id);
    else {
      unmatched.set(row.id, row);
      appendToGroup(knownVolumes, getVolumeLocalName(row), row);
    }
  }
  const records = listRows(current, "volumes").filter(({ binding }) => binding?.nodeId);
  const newer: VolumeRow[] = [];
  for (const record of records) {
    yield 1;
    const backup = unmatched.get(record.id);
    if (backup === undefined) newer.push(record);
    else mergeRecord(restore, backup, record);
    unmatched.delete(record.id);
  }
  const successors: Successors = { slots: new Set(), claims: new Set() };
  for (const record of newer) {
    yield 1;
    if (record.removing === true || !mayHaveData(restore, record)) continue;
    const backup = knownVolumes
      .get(getVolumeLocalName(record))
      ?.find((row) => unmatched.has(row.id) && isSameVolume(restore, row, record));
    if (backup === undefined) keepRecord(restore, record, successors);
    else mergeRecord(restore, backup, record);
    unmatched.delete(backup?.id ?? "");
  }
  for (const record of records) {
    yield 1;
    for (const slot of record.slots ?? []) successors.slots.add(getSlotKey(record, slot));
  }
  yield* retireDeletedRecords(restore, [...unmatched.values()], successors);
}

/** The slots and the names of the claims that have data in a current record. */
interface Successors {
  readonly slots: Set<string>;
  readonly claims: Set<string>;
}

function getSlotKey(row: VolumeRow, slot: string): string {
  return `${slot} ${getVolumeLocalName(row)}`;
}

/** An older agent uses a volume before it is recorded, so a copy on the node counts too. */
function mayHaveData({ current }: Restore, row: VolumeRow): boolean {
  const node = current.objects.rows.nodes.get(row.binding?.nodeId ?? "");
  return (
    (row.data ?? row.slots ?? row.generation) !== undefined ||
    hasCopy(node, getVolumeLocalName(row))
  );
}

/** Reports whether a row of the backup is on a node of another cluster, or on a removed one. */
function isOnUnknownNode({ current }: Restore, { binding }: VolumeRow): boolean {
  return Boolean(binding?.nodeId && !current.objects.rows.nodes.get(binding.nodeId));
}

/** Compares rows of one local name. A slot's volume is one for each node, and any other is unique. */
function isSameVolume(restore: Restore, backup: VolumeRow, record: VolumeRow): boolean {
  const isUnique = (row: VolumeRow): boolean =>
    row.service === undefined || row.previousClaim !== undefined;
  if (sharesNode(backup, record)) return true;
  return isUnique(backup) && isUnique(record) && !isOnUnknownNode(restore, backup);
}

/** Stores the backup's definition of a volume with the current record of its data. */
function mergeRecord(restore: Restore, backup: VolumeRow, record: VolumeRow): void {
  const { binding, generation = 0, slots, updatedAt: since } = record;
  // A restore by an older release may have forgotten a move that this backup knows.
  const isOutdated = record.id === backup.id && generation < (backup.generation ?? 0);
  if (binding === undefined || backup.removing === true || isOutdated) return;
  const staleCopies = [...(record.staleCopies ?? [])];
  // These entries keep the restored tasks from starting on the nodes that the volume has left.
  for (const place of [backup.binding ?? [], backup.staleCopies ?? []].flat()) {
    const { nodeId, agentId, hostname } = place;
    if (nodeId !== "" && !isOnNode({ ...record, staleCopies }, place))
      staleCopies.push({ nodeId, agentId, hostname, since });
  }
  // A service that the restore brings back needs the data that its removal had released.
  const data = backup.data === "required" ? backup.data : (record.data ?? backup.data);
  const { LocalName } = record.spec;
  const { staleCopies: _staleCopies, generation: _generation, ...definition } = backup;
  putRow(restore, "volumes", {
    ...definition,
    spec: { ...backup.spec, ...(LocalName && { LocalName }) },
    binding,
    ...(data && { data }),
    ...(generation > 0 && { generation }),
    ...(slots && { slots }),
    ...(staleCopies.length > 0 && { staleCopies }),
  });
}

/** Keeps a record that the backup lacks. */
function keepRecord(restore: Restore, record: VolumeRow, successors: Successors): void {
  const { objects } = restore.restored;
  const isClaim = record.spec.Owner?.FrontEnd === "kubernetes";
  if (isClaim && (!isEngineManagedVolume(record) || record.data === undefined)) return;
  const row = isClaim ? detachFromClaim(record) : record;
  const isNameTaken = objects.findId("volumes", row.spec.Name.toLowerCase()) !== undefined;
  // The backup of another cluster declares this name for its own data.
  if (isNameTaken && row.service === undefined) return;
  const Name = isNameTaken ? `${getVolumeLocalName(row)}@${row.id}` : row.spec.Name;
  putRow(restore, "volumes", { ...row, spec: { ...row.spec, Name } });
  if (row.previousClaim !== undefined) successors.claims.add(row.previousClaim);
  else if (row.service !== undefined) restore.newerVolumes.push(row);
}

/** Removes a record's owner. Otherwise the controllers would delete the data of the absent claim. */
function detachFromClaim(row: VolumeRow): VolumeRow {
  const LocalName = getVolumeLocalName(row);
  const uid = getVolumeNamespaceUid(row);
  const Labels = uid === undefined ? {} : { [ENGINE_VOLUME_LABELS.namespaceUid]: uid };
  const spec = { Name: `${LocalName}@${row.id}`, LocalName, Labels };
  return { ...row, spec, service: "", previousClaim: row.spec.Name };
}

/** Lets the users of volumes that were deleted since the backup find the data that they have now. */
function* retireDeletedRecords(
  restore: Restore,
  rows: readonly VolumeRow[],
  successors: Successors,
): Steps {
  const { restored } = restore;
  const unbound = new Set<string>();
  for (const row of rows) {
    yield 1;
    if (isOnUnknownNode(restore, row)) continue;
    const { binding: _binding, ...definition } = row;
    const slots = row.slots?.filter((slot) => !successors.slots.has(getSlotKey(row, slot)));
    const isUnused = row.data === undefined && isEngineManagedVolume(row);
    if (row.previousClaim !== undefined) restored.objects.remove("volumes", row.id);
    else if (isUnused && successors.claims.has(row.spec.Name)) {
      putRow(restore, "volumes", definition);
      unbound.add(row.id);
    } else if (slots !== undefined) putRow(restore, "volumes", { ...row, slots });
  }
  for (const { id, volumes, status } of unbound.size > 0 ? listRows(restored, "tasks") : []) {
    yield 1;
    if (!isEndedState(status.state) && volumes?.some(({ volumeId }) => unbound.has(volumeId)))
      restored.objects.remove("tasks", id);
  }
}
