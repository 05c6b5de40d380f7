// The leader's part in the mount points that services declare. Each node records its own.
import {
  findMountAdoption,
  formatDiskRecord,
  formatMountAdoption,
  listRequiredMounts,
  type NodeRow,
  parseDiskRecord,
  type ServiceRow,
  type VolumeRow,
} from "../../../../model/workload/index.ts";
import type { WorkloadStateView } from "../../../../server/state/index.ts";
import { isTaskLive, omitStoreMetadata } from "../../plan/index.ts";
import { listRows } from "../references.ts";
import type { Transaction } from "../transaction.ts";
import { iterateServiceVolumes, listVolumeServices } from "./references.ts";

/** Returns the mount points that a volume's services declare, for its backups and transfers. */
export function listVolumeMounts(view: WorkloadStateView, row: VolumeRow): readonly string[] {
  const points = listVolumeServices(view, row).flatMap(({ spec }) =>
    listRequiredMounts(spec.Labels),
  );
  return [...new Set(points)];
}

export function listDeclaringServices(
  view: WorkloadStateView,
  point: string,
): readonly ServiceRow[] {
  return listRows(view.services).filter(({ spec }) =>
    listRequiredMounts(spec.Labels).includes(point),
  );
}

/** Makes a node accept the file system that is now at a mount point. */
export function adoptMount(
  tx: Transaction,
  point: string,
  node: NodeRow,
  allowsUnmounted: boolean,
): void {
  const { view, now } = tx;
  const at = Math.max(now, (findMountAdoption(node.spec.Labels, point)?.at ?? 0) + 1);
  const Labels = { ...node.spec.Labels, ...formatMountAdoption(point, { at, allowsUnmounted }) };
  const spec = { ...node.spec, Labels };
  tx.put("nodes", { ...omitStoreMetadata(node), spec, changedOn: node.modifyIndex });
  // A node's labels reach it with the next change to one of its tasks or volumes.
  for (const service of listDeclaringServices(view, point)) {
    for (const task of view.tasksOfService(service.id))
      if (task.nodeId === node.id && isTaskLive(task))
        tx.put("tasks", { ...omitStoreMetadata(task), edits: (task.edits ?? 0) + 1 });
    for (const row of iterateServiceVolumes(view, service)) {
      if (row.binding?.nodeId !== node.id) continue;
      // The volume's own record of this mount point would prolong the wait.
      const isGivenUp = allowsUnmounted && parseDiskRecord(row) === point;
      const record = isGivenUp && { directoryId: formatDiskRecord(row, "/") };
      tx.put("volumes", { ...omitStoreMetadata(row), ...record });
    }
  }
}
