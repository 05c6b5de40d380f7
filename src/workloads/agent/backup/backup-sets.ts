// A set is the backups that were saved during one stop of a task. Only these are known to match.
import { formatGoJsonTime } from "../../../lib/platform/index.ts";
import {
  BACKUP_LABELS,
  type BackupCompanion,
  getVolumeDisplayName,
  getVolumeTenant,
  listVolumeBackups,
  type RecoveryPlan,
  type StoredBackup,
  type VolumeRow,
} from "../../../model/workload/index.ts";

const MAX_MISMATCH_WARNINGS = 2;

/**
 * Returns the latest backup in the series of `newest` that matches the companions which are restored
 * too. Returns `newest` if there is none.
 */
export function chooseMatchingBackup(
  stored: readonly StoredBackup[],
  newest: StoredBackup,
  companions: readonly BackupCompanion[],
): StoredBackup {
  const required = companions
    .filter(({ keepsData }) => !keepsData)
    .map((companion) => new Set(listCandidates(stored, companion).flatMap(({ set }) => set ?? [])))
    .filter((sets) => sets.size > 0);
  const matching = listSeries(stored, newest).findLast(({ set = "" }) =>
    required.every((sets) => sets.has(set)),
  );
  return matching ?? newest;
}

/** Warns of a newer backup that a restore passed over, and of companions that do not match. */
export function listSetWarnings(
  stored: readonly StoredBackup[],
  { backup, newest }: { readonly backup: StoredBackup; readonly newest: StoredBackup },
  companions: readonly BackupCompanion[],
): readonly string[] {
  const isMatch = ({ set }: StoredBackup): boolean => set !== undefined && set === backup.set;
  const mismatches = companions.flatMap((companion) => {
    if (!companion.keepsData && listCandidates(stored, companion).some(isMatch)) return [];
    const match = listVolumeBackups(stored, companion).findLast(isMatch);
    return match === undefined
      ? `Its tasks also use ${companion.name}, which has no backup that is known to be from the same moment. Check that their data still fits together.`
      : `Its tasks also use ${companion.name}, whose data is from another moment. To match them, stop the workload, repeat this restore and run: kvorum volume restore --force --backup ${match.id.slice(0, 8)} ${companion.reference}`;
  });
  const warnings = mismatches.slice(0, MAX_MISMATCH_WARNINGS);
  if (backup === newest) return warnings;
  return [
    `The newest backup (${formatGoJsonTime(newest.time)}) does not match the other volumes of its tasks, so this is an earlier one. For the newest, use --force and --backup ${newest.id.slice(0, 8)}`,
    ...warnings,
  ];
}

/** Lists the backups that a companion's restore has used, or may use. */
function listCandidates(
  stored: readonly StoredBackup[],
  companion: BackupCompanion,
): readonly StoredBackup[] {
  const { backupId, volumeId } = companion;
  if (backupId !== undefined) return stored.filter(({ id }) => id.startsWith(backupId));
  const related = listVolumeBackups(stored, companion);
  const newest = related.findLast((backup) => backup.volumeId === volumeId) ?? related.at(-1);
  return newest === undefined ? [] : listSeries(related, newest);
}

function listSeries(
  stored: readonly StoredBackup[],
  member: StoredBackup,
): readonly StoredBackup[] {
  return listVolumeBackups(stored, member).filter(
    ({ volumeId, series }) => volumeId === member.volumeId && series === member.series,
  );
}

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
