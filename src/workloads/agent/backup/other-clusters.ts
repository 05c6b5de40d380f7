// A cluster that is restored or recovered while the original runs, as in a drill, saves different
// data under the same volume IDs.
import { formatGoJsonTime } from "../../../lib/platform/index.ts";
import type { BackupGrant, StoredBackup } from "../../../model/workload/index.ts";

type ClusterIdentity = Pick<BackupGrant, "clusterId" | "recoveryEpoch">;

/** Omits other clusters' backups that are newer than this cluster's first backup of the volume. */
export function omitOtherClusters(
  stored: readonly StoredBackup[],
  cluster: ClusterIdentity,
): readonly StoredBackup[] {
  const ownVolumeIds = new Set<string>();
  return stored.filter((backup) => {
    if (isSavedBy(backup, cluster)) {
      ownVolumeIds.add(backup.volumeId);
      return true;
    }
    // An agent before 0.7.0 records no epoch, even in a recovered cluster.
    const mayBeOwn = backup.clusterId === cluster.clusterId && backup.recoveryEpoch === undefined;
    return mayBeOwn || !ownVolumeIds.has(backup.volumeId);
  });
}

/** Warns if a backup from a different cluster than the chosen one may be the intended one. */
export function listClusterWarnings(
  stored: readonly StoredBackup[],
  chosen: StoredBackup,
  cluster: ClusterIdentity,
): readonly string[] {
  const related = stored.filter(
    ({ volumeId, tenant }) => volumeId === chosen.volumeId && tenant === chosen.tenant,
  );
  const source = { clusterId: chosen.clusterId, recoveryEpoch: chosen.recoveryEpoch ?? "" };
  const other = related.findLast((backup) => !isSavedBy(backup, source));
  if (other === undefined || (isSavedBy(chosen, cluster) && other.time < chosen.time)) return [];
  const describeCluster = (backup: StoredBackup): string => {
    if (backup.clusterId !== cluster.clusterId) return `cluster ${backup.clusterId.slice(0, 12)}`;
    return isSavedBy(backup, cluster) ? "this cluster" : "another timeline of this cluster";
  };
  return [
    `This backup is from ${describeCluster(chosen)}, but ${describeCluster(other)} has also backed up the volume (${formatGoJsonTime(other.time)}). For that data, use --force and --backup ${other.id.slice(0, 8)}`,
  ];
}

function isSavedBy(backup: StoredBackup, { clusterId, recoveryEpoch }: ClusterIdentity): boolean {
  if (backup.clusterId !== clusterId) return false;
  return recoveryEpoch === undefined || recoveryEpoch === (backup.recoveryEpoch ?? "");
}
