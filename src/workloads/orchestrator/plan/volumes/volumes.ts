// Helpers for a service's volumes, shared by the resolver and placement.

import {
  formatVolumeSlot,
  getServiceView,
  getTaskView,
  getVolumeLocalName,
  listSlotStorage,
  listSlotStorageTemplates,
  pinsSlots,
  requiresLocalVolumeNode,
  type ServiceRow,
  type StorageService,
  type TaskRow,
  type TaskSpec,
  type VolumeNodeRef,
  type VolumeRow,
} from "../../../../model/workload/index.ts";
import type { NodeLoadTracker, SchedulerNodeInfo } from "../placement/node-loads.ts";
import type { VolumeContext } from "./volume-objects.ts";

/** Reports whether a task refers to declared volumes; see volume-objects.ts. */
export function hasPersistentVolumes(spec: TaskSpec): boolean {
  return getTaskView(spec).storage.some(({ kind }) => kind === "persistent");
}

/** Reports whether a task uses any volume or directory that has, or will get, a row. */
export function usesVolumes(
  service: StorageService,
  task: Pick<TaskRow, "slot" | "spec">,
): boolean {
  return hasPersistentVolumes(task.spec) || listSlotStorageTemplates(service, task).length > 0;
}

/** Returns whether the service's current spec has local data that binds its slots to nodes. */
export function isStateful(service: StorageService): boolean {
  return requiresLocalVolumeNode(service, { slot: 1, spec: getServiceView(service.spec).taskSpec });
}

export type RecordContext = Pick<VolumeContext, "service" | "volumes" | "nodeLoads">;
export type SlotTask = Pick<TaskRow, "slot" | "spec" | "serviceId">;

/** Returns the records that list a task's slot, among the volumes that the task mounts. */
export function listSlotRecords(
  { service, volumes, nodeLoads }: RecordContext,
  task: SlotTask,
): readonly VolumeRow[] {
  return volumes.listSlotRows(formatVolumeSlot(service.spec.Name, task.slot)).filter((row) => {
    const node = nodeLoads.host(row.binding?.nodeId ?? "")?.node;
    const names = listSlotStorage(service, task, node).map(({ localName }) => localName);
    return pinsSlots(row, node) && names.includes(getVolumeLocalName(row));
  });
}

/**
 * Finds the cluster node that holds the data. Its node ID may differ from the recorded one, because
 * an agent gets a new ID when it leaves and rejoins.
 */
export function resolveVolumeNode(
  { nodeId, agentId }: VolumeNodeRef,
  nodeLoads: NodeLoadTracker,
): SchedulerNodeInfo | undefined {
  return (
    nodeLoads.host(nodeId) ?? [...nodeLoads.hosts()].find(({ node }) => node.agentId === agentId)
  );
}

export function countReplicas({ spec }: ServiceRow): number {
  const { mode } = getServiceView(spec);
  if (mode.kind === "replicated") return mode.replicas;
  return mode.kind === "replicated-job" ? mode.completions : 1;
}
