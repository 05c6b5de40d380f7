// Keeps the facts about disks and backup repositories, which a restore does not change.

import { appendToGroup } from "../../../../lib/util/collections/maps.ts";
import { buildResourceId, encodeError, quote } from "../../../../model/index.ts";
import {
  ENGINE_VOLUME_LABELS,
  type EngineVolume,
  getVolumeLocalName,
  getVolumeNamespaceUid,
  hasTransferEnded,
  interruptTransfer,
  isEndedState,
  isEngineManagedVolume,
  isFromSameNamespace,
  isSameMachine,
  isTransferActive,
  type NodeRow,
  RETAIN_VOLUME_LABEL,
  toVolumeNodeRef,
  type VolumeRow,
  withRecovery,
} from "../../../../model/workload/index.ts";
import { listRowsByIndexGroup } from "../../objects/trees.ts";
import { REPLAY_RULES } from "../../replay-rules.ts";
import { listRows, putRow, type Restore } from "../../restore/context.ts";
import type { Steps } from "../../steps.ts";
import type { StateTables } from "../../tables/tables.ts";
import { discardTask } from "./ended-tasks.ts";
import { dropFinishedRemovals, keepSlotVolumes } from "./legacy-volumes.ts";
import { hasCopy, isOnNode, sharesNode } from "./places.ts";

/** Finds the data of each volume, then keeps the state of its backups and transfers. */
export function* mergeVolumes(restore: Restore): Steps {
  yield* keepVolumeLocations(restore);
  if (restore.logVersion >= REPLAY_RULES.restoreKeepsVolumes) {
    yield* keepVolumeRecords(restore);
    yield* replaceEmptyClaimVolumes(restore);
  } else {
    yield* replaceEmptyClaimVolumes(restore);
    yield* dropFinishedRemovals(restore);
    yield* keepSlotVolumes(restore);
  }
  const keepBackups =
    restore.logVersion < REPLAY_RULES.restoreKeepsHistory ? keepBackupSeries : keepBackupResults;
  for (const row of listRows(restore.restored, "volumes")) {
    yield 1;
    const current = restore.current.objects.rows.volumes.get(row.id);
    const kept =
      current === undefined ? row : keepBackups(endTransfer(row, current, restore), current);
    const saved = row.backup?.recovery;
    // The snapshot's hook may have run since, and would now replace newer data with its dump.
    const recovery = current?.backup ? current.backup.recovery : saved && { id: saved.id };
    const merged = saved || recovery ? withRecovery(kept, recovery) : kept;
    if (merged !== row) putRow(restore, "volumes", merged);
  }
}

/**
 * Gives each volume of the backup its current node, state and slots, and keeps the records that the
 * backup lacks. The backup's record counts only for a volume that has no current one.
 */
function* keepVolumeRecords(restore: Restore): Steps {
  const { current, restored, knownVolumes } = restore;
  /** The backup's rows that have no current record so far, by ID. */
  const unmatched = new Map<string, VolumeRow>();
  for (const row of listRows(restored, "volumes")) {
    yield 1;
    if (repeatsDeletion(restore, row)) restored.objects.remove("volumes", row.id);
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
    if (record.removing !== true)
      for (const slot of record.slots ?? []) successors.slots.add(getSlotKey(record, slot));
    // A deletion counts from its request, even if the node has not carried it out.
    const revived = record.removing && restored.objects.rows.volumes.get(record.id);
    if (revived && revived.removing !== true) unmatched.set(revived.id, revived);
  }
  yield* retireDeletedRecords(restore, [...unmatched.values()], successors);
}

/** Reports whether a deletion in the backup has ended since, and could now hit newer data. */
function repeatsDeletion({ current, restored }: Restore, backup: VolumeRow): boolean {
  const { rows, groups } = current.objects;
  const record = rows.volumes.get(backup.id);
  if (backup.removing === true) return record?.removing !== true;
  if (!isBeingReclaimed(restored, backup)) return false;
  const table = { rows: rows.volumes, groups };
  const namesakes = listRowsByIndexGroup(table, "volumes", "local", getVolumeLocalName(backup), 1);
  return [record ?? [], namesakes].flat().some((row) => !isBeingReclaimed(current, row));
}

/** Reports whether the controllers will delete a volume, because its claim is being deleted. */
function isBeingReclaimed({ objects }: StateTables, row: VolumeRow): boolean {
  const { Owner, Namespace = "", Labels } = row.spec;
  if (Owner?.FrontEnd !== "kubernetes" || Labels[RETAIN_VOLUME_LABEL] === "true") return false;
  const owners = [
    buildResourceId("PersistentVolumeClaim", Namespace, Owner.Name),
    buildResourceId("Namespace", "", Namespace),
  ];
  const isTerminating = (id: string): boolean =>
    objects.rows.resources.get(id)?.object.metadata.deletionTimestamp !== undefined;
  return Owner.Kind === "PersistentVolume" || owners.some(isTerminating);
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
  const { binding, generation = 0, slots, directoryId } = record;
  // A restore by an older release may have forgotten a move that this backup knows.
  const isOutdated = record.id === backup.id && generation < (backup.generation ?? 0);
  if (binding === undefined || backup.removing === true || isOutdated) return;
  const staleCopies = [...(record.staleCopies ?? [])];
  // These entries keep the restored tasks from starting on the nodes that the volume has left.
  for (const place of [backup.binding ?? [], backup.staleCopies ?? []].flat()) {
    // A copy must not look newer than it is, or an operator may prefer it to a backup.
    const { nodeId, agentId, hostname, since } = { since: backup.updatedAt, ...place };
    if (nodeId !== "" && !isOnNode({ ...record, staleCopies }, place))
      staleCopies.push({ nodeId, agentId, hostname, since });
  }
  // A service that the restore brings back needs the data that its removal had released.
  const data = backup.data === "required" ? backup.data : (record.data ?? backup.data);
  const { LocalName } = record.spec;
  const {
    staleCopies: _staleCopies,
    generation: _generation,
    directoryId: _directoryId,
    ...definition
  } = backup;
  putRow(restore, "volumes", {
    ...definition,
    spec: { ...backup.spec, ...(LocalName && { LocalName }) },
    binding,
    ...(data && { data }),
    ...(directoryId && { directoryId }),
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
  for (const task of unbound.size > 0 ? listRows(restored, "tasks") : []) {
    yield 1;
    const { volumes, status } = task;
    if (!isEndedState(status.state) && volumes?.some(({ volumeId }) => unbound.has(volumeId)))
      discardTask(restore, task);
  }
}

/**
 * Keeps the location of each volume that has changed nodes since the backup, because a restore
 * does not change the disks. Only rows of log version 4 have a generation.
 */
function* keepVolumeLocations(restore: Restore): Steps {
  // A volume that was forgotten and then adopted has a new ID, but the same name on its old node.
  const moved = new Map<string, VolumeRow>();
  for (const row of listRows(restore.current, "volumes")) {
    yield 1;
    for (const { agentId } of row.staleCopies ?? [])
      moved.set(`${agentId} ${getVolumeLocalName(row)}`, row);
  }
  // An earlier restore may have forgotten a move, of which only the labels on the nodes remain.
  const reported = new Map<string, { readonly node: NodeRow; readonly generation: number }>();
  for (const node of listRows(restore.current, "nodes")) {
    yield 1;
    for (const { id = "", generation = 0 } of node.inventory?.volumes ?? [])
      if (generation > (reported.get(id)?.generation ?? 0)) reported.set(id, { node, generation });
  }
  const findReported = (backup: VolumeRow): VolumeRow | undefined => {
    const { node, generation = 0 } = reported.get(backup.id) ?? {};
    if (node === undefined || generation <= (backup.generation ?? 0)) return undefined;
    const binding = { ...toVolumeNodeRef(node.id, node), index: restore.index };
    const staleCopies = backup.staleCopies?.filter((copy) => !isSameMachine(copy, binding)) ?? [];
    return { ...backup, binding, generation, staleCopies };
  };
  for (const backup of listRows(restore.restored, "volumes")) {
    yield 1;
    const place = `${backup.binding?.agentId} ${getVolumeLocalName(backup)}`;
    const current =
      restore.current.objects.rows.volumes.get(backup.id) ??
      moved.get(place) ??
      findReported(backup);
    if (current?.binding === undefined || backup.removing === true) continue;
    const { binding, generation = 0, staleCopies = [] } = current;
    const { updatedAt: since } =
      restore.logVersion < REPLAY_RULES.restoreKeepsVolumes ? current : backup;
    if (generation === 0) continue;
    if (current.id === backup.id && generation < (backup.generation ?? 0)) continue;
    // The backup's slots find the volume through this entry, even if the copy has been deleted.
    const { nodeId = "", agentId = "", hostname = "" } = backup.binding ?? {};
    const isListed =
      nodeId === "" || [binding, ...staleCopies].some((one) => one.agentId === agentId);
    const copies = isListed ? staleCopies : [...staleCopies, { nodeId, agentId, hostname, since }];
    const spec = {
      ...backup.spec,
      ...(current.spec.LocalName && { LocalName: current.spec.LocalName }),
    };
    putRow(restore, "volumes", {
      ...backup,
      spec,
      binding,
      generation,
      staleCopies: copies,
      data: "required",
    });
  }
}

/**
 * Forgets the transfer in the backup, which has ended since, and fails the one in progress, because
 * the restored tasks may write to the volume. An import that has written keeps its hold until its
 * node has finished.
 */
function endTransfer(backup: VolumeRow, current: VolumeRow, { logVersion }: Restore): VolumeRow {
  if (current.transfer === undefined) return backup;
  const error = "the cluster was restored";
  const failure =
    logVersion < REPLAY_RULES.restoreErrorCodes ? { error } : encodeError(quote(error));
  const transfer = isTransferActive(current)
    ? interruptTransfer(current.transfer, failure)
    : current.transfer;
  const { hold: backupHold, ...row } = backup;
  const unrelatedHold = backupHold?.id === backup.transfer?.id ? undefined : backupHold;
  const hold = hasTransferEnded(transfer) ? unrelatedHold : current.hold;
  return { ...row, transfer, ...(hold && { hold }) };
}

/** Keeps the current series of backups, which identifies the data on the disk. */
function keepBackupSeries(row: VolumeRow, current: VolumeRow): VolumeRow {
  const series = current.backup?.series;
  if (series?.id === row.backup?.series?.id) return row;
  const { series: _series, ...state } = row.backup ?? {};
  return { ...row, backup: { ...state, ...(series && { series }) } };
}

/**
 * Keeps the series, time and result of the volume's last backup. Forgets a backup that was running
 * in the snapshot and has ended since.
 */
function keepBackupResults(restored: VolumeRow, current: VolumeRow): VolumeRow {
  if (current.backup === undefined) return keepBackupSeries(restored, current);
  const { hold, ...row } = restored;
  const { job: latestJob, ...results } = current.backup;
  const { job } = row.backup ?? {};
  const hasJobEnded = job?.kind === "backup" && job.id !== latestJob?.id;
  return {
    ...row,
    ...(hold && !(hasJobEnded && hold.id === job.id) && { hold }),
    backup: { ...results, ...(job && !hasJobEnded && { job }) },
  };
}

// Keeps a restore from returning a claim to an empty volume.

interface ReportedCopy {
  readonly node: NodeRow;
  readonly volume: EngineVolume;
}

/**
 * Binds each restored claim whose volume is empty to the data of a later claim of the same name. A
 * new claim does not adopt an empty volume, so it has one of its own. Only nodes of log version 4
 * have an inventory.
 */
function* replaceEmptyClaimVolumes(restore: Restore): Steps {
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
