// A cluster that is restored while the original runs, as in a recovery drill, saves different data
// under the same volume IDs.
import { formatGoJsonTime } from "../../lib/platform/index.ts";
import type { StoredBackup } from "../../model/workload/index.ts";

/** Omits other clusters' backups that are newer than this cluster's first backup of the volume. */
export function omitOtherClusters(
  stored: readonly StoredBackup[],
  clusterId: string,
): readonly StoredBackup[] {
  const ownVolumeIds = new Set<string>();
  return stored.filter((backup) => {
    if (backup.clusterId !== clusterId) return !ownVolumeIds.has(backup.volumeId);
    ownVolumeIds.add(backup.volumeId);
    return true;
  });
}

/** Warns if a backup from a different cluster than the chosen one may be the intended one. */
export function listClusterWarnings(
  stored: readonly StoredBackup[],
  chosen: StoredBackup,
  clusterId: string,
): readonly string[] {
  const related = stored.filter(
    ({ volumeId, tenant }) => volumeId === chosen.volumeId && tenant === chosen.tenant,
  );
  const other = related.findLast((backup) => backup.clusterId !== chosen.clusterId);
  if (other === undefined || (chosen.clusterId === clusterId && other.time < chosen.time))
    return [];
  const describeCluster = (backup: StoredBackup): string =>
    backup.clusterId === clusterId ? "this cluster" : `cluster ${backup.clusterId.slice(0, 12)}`;
  return [
    `This backup is from ${describeCluster(chosen)}, but ${describeCluster(other)} has also backed up the volume (${formatGoJsonTime(other.time)}). For that data, use --force and --backup ${other.id.slice(0, 8)}`,
  ];
}
