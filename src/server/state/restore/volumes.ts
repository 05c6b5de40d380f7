// Keeps the facts about disks and backup repositories, which a restore does not change.
import { encodeError, quote } from "../../../model/index.ts";
import {
  getVolumeLocalName,
  hasTransferEnded,
  interruptTransfer,
  isSameMachine,
  isTransferActive,
  type NodeRow,
  toVolumeNodeRef,
  type VolumeRow,
  withRecovery,
} from "../../../model/workload/index.ts";
import type { Steps } from "../steps.ts";
import { replaceEmptyClaimVolumes } from "./claims.ts";
import { KEEP_HISTORY_LOG_VERSION, listRows, putRow, type Restore } from "./context.ts";
import { keepSlotVolumes } from "./slots.ts";

const ERROR_CODE_LOG_VERSION = 7;

/** Finds the data of each volume, then keeps the state of its backups and transfers. */
export function* mergeVolumes(restore: Restore): Steps {
  yield* keepVolumeLocations(restore);
  yield* replaceEmptyClaimVolumes(restore);
  yield* dropFinishedRemovals(restore);
  yield* keepSlotVolumes(restore);
  const keepBackups =
    restore.logVersion < KEEP_HISTORY_LOG_VERSION ? keepBackupSeries : keepBackupResults;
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
 * Keeps the location of each volume that has changed nodes since the backup, because a restore does
 * not move the data back. Only rows of log version 4 have a generation.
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
    const { binding, generation = 0, staleCopies = [], updatedAt: since } = current;
    if (generation === 0 || (current.id === backup.id && generation < (backup.generation ?? 0)))
      continue;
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
 * Drops the backup's requests to delete data, unless they are still pending. A newer volume may have
 * the same name by now. Only rows of log version 4 have `data`.
 */
function* dropFinishedRemovals({ current, restored }: Restore): Steps {
  for (const { id, removing, data } of listRows(restored, "volumes")) {
    yield 1;
    if (removing === true && data !== undefined && !current.objects.rows.volumes.get(id)?.removing)
      restored.objects.remove("volumes", id);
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
  const failure = logVersion < ERROR_CODE_LOG_VERSION ? { error } : encodeError(quote(error));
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
