import {
  BACKUP_LABELS,
  getVolumeDisplayName,
  getVolumeTenant,
  type RecoveryPlan,
  type StoredBackup,
  type VolumeRow,
} from "../../model/workload/index.ts";

/** Decides what must happen to a backup's files before tasks use them, if anything. */
export function planRecovery(
  backup: StoredBackup,
  volume: VolumeRow,
  isConsistent: boolean,
): RecoveryPlan | undefined {
  const { restoreHook: hook } = backup;
  const current = volume.spec.Labels[BACKUP_LABELS.restore];
  if (hook !== undefined) {
    // The author of another volume's hook has no right to this volume's containers and secrets.
    const isNamesake =
      backup.name === getVolumeDisplayName(volume) &&
      backup.tenant === "" &&
      getVolumeTenant(volume) === "";
    const isTrusted = backup.volumeId === volume.id || isNamesake || hook === current;
    return isTrusted ? { hook } : { error: "the backup has the restore hook of another volume" };
  }
  if (!isConsistent)
    return { error: "its files changed during the backup, which has no restore hook" };
  return current && hasUnknownConsistency(backup) ? { error: UNKNOWN_CONSISTENCY } : undefined;
}

export const UNKNOWN_CONSISTENCY =
  "an earlier version saved the backup without recording whether its files changed meanwhile";

export function hasUnknownConsistency({ copy, set }: StoredBackup): boolean {
  return copy === undefined && set === undefined;
}
