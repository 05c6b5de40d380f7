import {
  formatVolumeReference,
  getActiveBackupJob,
  getVolumeDisplayName,
  getVolumeTenant,
  hasBackupLabels,
  type VolumeBackupStatus,
  type WorkloadQuery,
} from "../../model/workload/index.ts";
import { isDataMissing } from "../control/backups/presence.ts";
import { listRows } from "../control/references.ts";
import { findVolume } from "../control/volumes/references.ts";
import type { QueryContext } from "./context.ts";

export function* listBackupStatuses(
  { view, now }: QueryContext,
  { target }: WorkloadQuery<"Backup.Status">,
): Generator<void, readonly VolumeBackupStatus[]> {
  const statuses: VolumeBackupStatus[] = [];
  for (const row of target === "" ? listRows(view.volumes) : [findVolume(view, target)]) {
    yield;
    const { savedAt, outcome } = row.backup ?? {};
    if (target === "" && !hasBackupLabels(row) && savedAt === undefined) continue;
    const job = getActiveBackupJob(row, now);
    statuses.push({
      volumeId: row.id,
      name: getVolumeDisplayName(row),
      reference: formatVolumeReference(row),
      tenant: getVolumeTenant(row),
      node: row.binding?.hostname ?? "",
      isMissing: isDataMissing(view, row),
      savedAt,
      job: job && { id: job.id, kind: job.kind },
      outcome,
    });
  }
  return statuses;
}
