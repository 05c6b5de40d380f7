// Keeps a task from starting after only some of its volumes have been restored.
import {
  type BackupCompanion,
  type BackupJob,
  formatVolumeReference,
  getActiveBackupJob,
  getVolumeDisplayName,
  getVolumeTenant,
  isVolumeHeld,
  RESTORE_HOLD_REASONS,
  supportsBackups,
  type VolumeRow,
} from "../../../model/workload/index.ts";
import type { WorkloadStateView } from "../../../server/state/index.ts";
import { isAbsentFromNode } from "../../plan/index.ts";
import type { Transaction } from "../transaction.ts";
import { findCompanions } from "../volumes/companions.ts";
import { listVolumeTasks } from "../volumes/references.ts";
import { listBackupCompanions } from "./shared-stop.ts";

/** Describes the volumes whose data must match that of `row`, on whichever node they are. */
export function describeCompanions(
  { view, now }: Transaction,
  row: VolumeRow,
): readonly BackupCompanion[] {
  const tenant = getVolumeTenant(row);
  const { rows } = findCompanions(view, row);
  return rows
    .filter((other) => getVolumeTenant(other) === tenant && supportsBackups(other))
    .map((other) => {
      const job = getActiveBackupJob(other, now);
      const isRestoring = job?.kind === "restore";
      const backupId = isRestoring ? job.backupId : findUnusedRestore(view, other, row);
      return {
        volumeId: other.id,
        name: getVolumeDisplayName(other),
        reference: formatVolumeReference(other),
        tenant,
        keepsData: !isRestoring && backupId === undefined && hasData(view, other),
        isHeld: job?.kind === "backup" && job.holds === true && isVolumeHeld(other, now),
        backupId,
      };
    });
}

/** Reports whether the failure of a volume's restore would start its tasks on mixed data. */
export function leavesMixedData(tx: Transaction, row: VolumeRow, job: BackupJob): boolean {
  // Tasks wait for missing data anyway.
  if (!hasData(tx.view, row)) return false;
  if (row.hold?.reason === RESTORE_HOLD_REASONS.remaining) return true;
  if (job.replaces !== true || listVolumeTasks(tx.view, row).length > 0) return false;
  return listBackupCompanions(tx.view, row).some((other) => {
    const current = getActiveBackupJob(other, tx.now);
    if (current?.kind === "restore") return current.holds === true;
    return findUnusedRestore(tx.view, other, row) !== undefined;
  });
}

/** Reports whether a volume has data, and the restore of a companion is unfinished or has failed. */
export function hasUnrestoredCompanion({ view }: Transaction, row: VolumeRow): boolean {
  // A waiting job expires while its node is down, so an expired one counts too.
  const isUnrestored = ({ backup: { job, outcome } = {} }: VolumeRow): boolean =>
    job?.kind === "restore" || (outcome?.kind === "restore" && outcome.error !== undefined);
  return hasData(view, row) && listBackupCompanions(view, row).some(isUnrestored);
}

/** Lists the companions whose restores would replace data that still matches that of `row`. */
export function listWaitingRestores(
  { view, now }: Transaction,
  row: VolumeRow,
): readonly VolumeRow[] {
  if (!hasData(view, row)) return [];
  return listBackupCompanions(view, row).filter((other) => {
    const job = getActiveBackupJob(other, now);
    return job?.kind === "restore" && job.holds !== true && hasData(view, other);
  });
}

/** Returns the backup that a volume was restored from, unless it has run with `companion` since. */
function findUnusedRestore(
  view: WorkloadStateView,
  row: VolumeRow,
  companion: VolumeRow,
): string | undefined {
  const { outcome } = row.backup ?? {};
  if (outcome?.kind !== "restore" || !hasData(view, row)) return undefined;
  const hasRun = view
    .tasksOfNode(row.binding?.nodeId ?? "")
    .some(
      ({ volumes = [], updatedAt }) =>
        updatedAt > outcome.at &&
        [row, companion].every(({ id }) => volumes.some(({ volumeId }) => volumeId === id)),
    );
  return hasRun ? undefined : outcome.backupId;
}

function hasData(view: WorkloadStateView, row: VolumeRow): boolean {
  const node = view.nodes.get(row.binding?.nodeId ?? "");
  return node !== undefined && node.status.state !== "down" && !isAbsentFromNode(row, node);
}
