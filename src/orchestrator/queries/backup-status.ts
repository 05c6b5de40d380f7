import { omitCodes, withExplanations } from "../../model/index.ts";
import {
  formatVolumeReference,
  getActiveBackupJob,
  getVolumeDisplayName,
  getVolumeTenant,
  hasBackupLabels,
  type VolumeBackupStatus,
  type WorkloadQuery,
} from "../../model/workload/index.ts";
import { canShareStop, listBackupCompanions } from "../control/backups/shared-stop.ts";
import { indexMounts } from "../control/volumes/companions.ts";
import { findVolume } from "../control/volumes/references.ts";
import { isAbsentFromNode } from "../plan/index.ts";
import type { QueryContext } from "./context.ts";

export function* listBackupStatuses(
  { view, now }: Pick<QueryContext, "view" | "now">,
  { target }: WorkloadQuery<"Backup.Status">,
): Generator<void, readonly VolumeBackupStatus[]> {
  const statuses: VolumeBackupStatus[] = [];
  const only = target === "" ? undefined : findVolume(view, target);
  if (only !== undefined) yield* indexMounts(view);
  for (const [, row] of only === undefined ? view.volumes.entries() : [[only.id, only] as const]) {
    yield;
    const { savedAt, outcome } = row.backup ?? {};
    if (target === "" && !hasBackupLabels(row) && savedAt === undefined) continue;
    const job = getActiveBackupJob(row, now);
    const node = view.nodes.get(row.binding?.nodeId ?? "");
    const waitsFor =
      node?.status.state === "down"
        ? `node ${row.binding?.hostname}, which is down`
        : job?.waitsFor;
    const companions = only && job === undefined ? listBackupCompanions(view, row) : [];
    const [group] = [row, ...companions].map(({ id }) => id).sort();
    statuses.push({
      volumeId: row.id,
      name: getVolumeDisplayName(row),
      reference: formatVolumeReference(row),
      tenant: getVolumeTenant(row),
      node: row.binding?.hostname ?? "",
      isMissing:
        node === undefined
          ? Boolean(row.binding?.nodeId)
          : row.data === "required" && isAbsentFromNode(row, node),
      ...(companions.length > 0 && { group, sharesStop: canShareStop(row) }),
      savedAt,
      job: job && { id: job.id, kind: job.kind, ...(waitsFor && { waitsFor }) },
      // Only the page of one volume shows the explanations.
      outcome: outcome && (only ? withExplanations(outcome) : omitCodes(outcome)),
    });
  }
  return statuses;
}
