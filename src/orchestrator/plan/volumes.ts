import {
  getServiceOptions,
  listContainers,
  type Mount,
  type NodeRow,
  type ServiceRow,
  type TaskRow,
  type TaskSpec,
  type VolumeBinding,
} from "../../model/workload/index.ts";
import type { ServiceDraft } from "./draft.ts";
import { getPresumedRunningDeadline, hasTaskEverStarted } from "./liveness.ts";
import type { NodeLoadTracker, NodeLookup, SchedulerNodeInfo } from "./node-loads.ts";
import type { SlotTaskList } from "./service-tasks.ts";
import { shouldTaskRun } from "./states.ts";
import type { VolumeNodeRef } from "./volume-objects.ts";

/** File system types with which the `local` driver stores no data on the node. */
const NON_LOCAL_TYPE = /^(nfs4?|cifs|smb3|smbfs|ceph|glusterfs|lustre|tmpfs|ramfs)$/;
/** Matches a volume name template that creates a new volume for every task. */
const PER_TASK_NAME = /\{\{[^}]*\.Task\.(ID|Name)\b/;

/** Returns the names of the volumes whose data stays on the node when a task ends. */
export function listLocalVolumes(spec: TaskSpec): readonly string[] {
  const mounts = listContainers(spec).flatMap(({ Mounts = [] }) => Mounts);
  return mounts.filter(isLocalVolume).map(({ Source = "" }) => Source);
}

/** Reports cheaply whether a task may have mounts. Most tasks have none. */
export function mayHaveMounts({ ContainerSpec, InitContainers, Sidecars }: TaskSpec): boolean {
  return (ContainerSpec?.Mounts ?? InitContainers ?? Sidecars) !== undefined;
}

/** Reports whether a task uses volume objects; see volume-objects.ts. */
export function hasPersistentVolumes({ Volumes }: TaskSpec): boolean {
  return Volumes?.some(({ Persistent }) => Persistent !== undefined) === true;
}

function isLocalVolume({ Type, Source = "", VolumeOptions }: Mount): boolean {
  if (Type !== "volume" || Source === "" || PER_TASK_NAME.test(Source)) return false;
  const { Name = "", Options = {} } = VolumeOptions?.DriverConfig ?? {};
  return (Name === "" || Name === "local") && !NON_LOCAL_TYPE.test(Options["type"] ?? "");
}

/** Reports whether a task must run on the node that holds its slot's data. */
export function requiresLocalVolumeNode(
  service: Pick<ServiceRow, "spec">,
  task: Pick<TaskRow, "slot" | "spec">,
): boolean {
  // Global tasks are already tied to their node.
  if (task.slot === 0 || !mayHaveMounts(task.spec)) return false;
  return (
    getServiceOptions(service.spec.Labels).volumes !== "cache" &&
    listLocalVolumes(task.spec).length > 0
  );
}

/** Returns whether the service's current spec has local volumes that bind its tasks to nodes. */
export function isStateful(service: Pick<ServiceRow, "spec">): boolean {
  return requiresLocalVolumeNode(service, { slot: 1, spec: service.spec.TaskTemplate });
}

/**
 * Returns the volume binding that a slot should have. The actual placement of the slot's tasks
 * overrides the stored binding, because a leader that runs an earlier version places tasks without
 * reading or updating the binding.
 */
function deriveBinding(
  service: ServiceRow,
  number: number,
  slot: SlotTaskList,
  findNode: NodeLookup,
): VolumeBinding | undefined {
  const stored = service.volumeBindings?.[number];
  const started = slot.filter(
    (task) => hasTaskEverStarted(task) && listLocalVolumes(task.spec).length > 0,
  );
  const writer =
    started.find(shouldTaskRun) ??
    started.find(({ createIndex }) => createIndex > (stored?.index ?? 0));
  if (writer === undefined || writer.nodeId === stored?.nodeId) return stored;
  const index = Math.max(stored?.index ?? 0, ...started.map(({ createIndex }) => createIndex));
  return { ...toVolumeNodeRef(writer.nodeId, findNode(writer.nodeId)), index };
}

export function toVolumeNodeRef(nodeId: string, node: NodeRow | undefined): VolumeNodeRef {
  return {
    nodeId,
    agentId: node?.agentId ?? "",
    hostname: node?.description?.Hostname || node?.agentName || nodeId,
  };
}

/**
 * Returns the node to which a slot is bound, or `undefined` if the slot's tasks may run anywhere. A
 * task may have started even though its node has not reported the start. In that case, an unbound
 * slot is pinned to the task's node until the task's state is known.
 */
export function findSlotVolumeNode(
  service: ServiceRow,
  number: number,
  slot: SlotTaskList,
  context: { readonly findNode: NodeLookup; readonly now: number },
): VolumeNodeRef | undefined {
  const { findNode, now } = context;
  const binding = deriveBinding(service, number, slot, findNode);
  if (binding !== undefined && binding.nodeId !== "") return binding;
  const first = slot.find((task) => {
    const isReleased = task.createIndex <= (binding?.index ?? 0);
    return (
      !isReleased &&
      requiresLocalVolumeNode(service, task) &&
      getPresumedRunningDeadline(task, findNode(task.nodeId)) > now
    );
  });
  return first && toVolumeNodeRef(first.nodeId, findNode(first.nodeId));
}

/**
 * Returns the node that holds a task's local volume data, or `undefined` if the task may run on any
 * node.
 */
export function getTaskVolumeNode(draft: ServiceDraft, task: TaskRow): VolumeNodeRef | undefined {
  if (!requiresLocalVolumeNode(draft.service, task)) return undefined;
  return findSlotVolumeNode(draft.service, task.slot, draft.slot(task.slot), {
    findNode: draft.findNode,
    now: draft.context.now,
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

/**
 * Stores a volume binding for each slot that has started a task with a local volume, so that the
 * binding remains after the tasks are deleted. Returns whether any binding changed.
 */
export function recordVolumeBindings(draft: ServiceDraft): boolean {
  const { service } = draft;
  const changed: Record<string, VolumeBinding> = {};
  for (const [key, slot] of isStateful(service) ? draft.slots() : draft.openSlots()) {
    if (typeof key !== "number" || !slot.some((task) => requiresLocalVolumeNode(service, task)))
      continue;
    const binding = deriveBinding(service, key, slot, draft.findNode);
    if (binding !== undefined && binding !== service.volumeBindings?.[key]) changed[key] = binding;
  }
  if (Object.keys(changed).length === 0) return false;
  draft.changeService({ volumeBindings: { ...service.volumeBindings, ...changed } });
  return true;
}
