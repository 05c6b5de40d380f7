// Keeps tasks stopped between the jobs of volumes that they mount together. A database that runs
// between two backups or restores ends up with files from different moments.
import {
  BACKUP_LABELS,
  BACKUP_LEASE_MS,
  type BackupJob,
  generateSwarmId,
  getActiveBackupJob,
  getVolumeDisplayName,
  getVolumeTenant,
  hasBackupLabels,
  isAbsentFromNode,
  isTransferActive,
  isVolumeHeld,
  RESTORE_HOLD_REASONS,
  supportsBackups,
  type VolumeRow,
} from "../../../../model/workload/index.ts";
import type { WorkloadStateView } from "../../../../server/state/index.ts";
import { omitStoreMetadata } from "../../plan/index.ts";
import type { Transaction } from "../transaction.ts";
import { findCompanions } from "../volumes/companions.ts";

/** Reports whether a volume's backup can run during another's stop. A hook needs a running task. */
export function canShareStop({ spec: { Labels } }: VolumeRow): boolean {
  return Labels[BACKUP_LABELS.stop] === "true" && !Labels[BACKUP_LABELS.hook];
}

/** Lists the companions of a volume that have its node and tenant, and support backups. */
export function listBackupCompanions(
  view: WorkloadStateView,
  row: VolumeRow,
): readonly VolumeRow[] {
  return findCompanions(view, row).rows.filter(
    (other) =>
      other.binding?.nodeId === row.binding?.nodeId &&
      getVolumeTenant(other) === getVolumeTenant(row) &&
      supportsBackups(other),
  );
}

/** Requests backups of the companions with a volume's schedule, whose intervals would drift apart. */
export function requestCompanionBackups(tx: Transaction, row: VolumeRow): void {
  const node = tx.view.nodes.get(row.binding?.nodeId ?? "");
  // Frequent retries of one volume must not expire the older backups of the others.
  if (node === undefined || !canShareStop(row) || row.backup?.failures) return;
  const schedule = row.spec.Labels[BACKUP_LABELS.schedule];
  if (schedule === undefined) return;
  for (const other of listUnheldCompanions(tx, row)) {
    if (!canShareStop(other) || other.spec.Labels[BACKUP_LABELS.schedule] !== schedule) continue;
    if (isTransferActive(other) || other.backup?.recovery !== undefined) continue;
    if (getActiveBackupJob(other, tx.now) !== undefined || isAbsentFromNode(other, node)) continue;
    const job: BackupJob = {
      id: generateSwarmId(tx.context.platform.random),
      kind: "backup",
      nodeId: node.id,
      expiresAt: tx.now + BACKUP_LEASE_MS,
    };
    tx.put("volumes", { ...omitStoreMetadata(other), backup: { ...other.backup, job } });
  }
}

/** Warns if the labels of a volume and a companion prevent backups from the same moment. */
export function listScheduleWarnings(view: WorkloadStateView, row: VolumeRow): readonly string[] {
  const { schedule, stop } = BACKUP_LABELS;
  if (row.spec.Labels[stop] !== "true") return [];
  const isInStep = (other: VolumeRow): boolean =>
    canShareStop(row) &&
    canShareStop(other) &&
    other.spec.Labels[schedule] === row.spec.Labels[schedule];
  const apart = listBackupCompanions(view, row).find(
    (other) => hasBackupLabels(other) && !isInStep(other),
  );
  if (apart === undefined) return [];
  return [
    `Its tasks can run between its backups and those of ${getVolumeDisplayName(apart)}. For matching backups, give both the same schedule, kvorum.backup.stop and no hook.`,
  ];
}

/** Holds the companions that have a job of this kind, as the job of `row` releases its own hold. */
export function handOverHold(tx: Transaction, row: VolumeRow, kind: BackupJob["kind"]): void {
  for (const other of listUnheldCompanions(tx, row)) {
    const job = getActiveBackupJob(other, tx.now);
    if (job?.kind !== kind || job.holds === true) continue;
    if (kind === "backup" && !canShareStop(other)) continue;
    tx.put("volumes", {
      ...omitStoreMetadata(other),
      hold:
        kind === "restore" && job.replaces === true
          ? { id: job.id, reason: RESTORE_HOLD_REASONS.remaining }
          : buildHold(job, tx.now + BACKUP_LEASE_MS),
      backup: { ...other.backup, job: { ...job, holds: true } },
    });
  }
}

/** Builds a job's hold. No task may start on a half-restored volume, so a restore's never lapses. */
export function buildHold({ id, kind }: BackupJob, until: number): NonNullable<VolumeRow["hold"]> {
  return { id, reason: `a ${kind}`, ...(kind === "backup" && { until }) };
}

function listUnheldCompanions({ view, now }: Transaction, row: VolumeRow): readonly VolumeRow[] {
  return listBackupCompanions(view, row).filter(
    (other) => other.removing !== true && !isVolumeHeld(other, now),
  );
}
