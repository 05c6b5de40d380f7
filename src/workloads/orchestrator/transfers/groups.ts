import {
  formatVolumeReference,
  getServiceView,
  getVolumeLocalName,
  isEngineManagedVolume,
  listPersistentVolumes,
  listSlotStorage,
  type NodeRow,
  type ServiceRow,
  type TaskRow,
  type VolumeRow,
} from "../../../model/workload/index.ts";
import type { WorkloadStateView } from "../../../server/state/index.ts";
import { listBoundSlots, listRows } from "../control/index.ts";
import { compilePlacement, isTaskLive, isTaskTerminal } from "../plan/index.ts";

/** Volumes on one node that must move together, because replicas mount several of them. */
export interface VolumeGroup {
  readonly rows: readonly VolumeRow[];
  /** The services that mount the volumes, and their tasks that run or wait to. */
  readonly services: readonly ServiceRow[];
  readonly tasks: readonly TaskRow[];
  /** Why the group cannot leave its node. */
  readonly obstacle: string | undefined;
}

/** Partitions a node's volumes into groups. */
export function listVolumeGroups(view: WorkloadStateView, node: NodeRow): readonly VolumeGroup[] {
  const rows = view
    .volumesOfNode(node.id)
    .filter(({ binding, removing }) => removing !== true && binding?.nodeId === node.id);
  const groups = new Map(rows.map((row) => [row.id, toGroup(row)]));
  for (const replica of listReplicaGroups(view, node, rows)) {
    const parts = [replica, ...new Set(replica.rows.flatMap(({ id }) => groups.get(id) ?? []))];
    const merged = {
      rows: parts.slice(1).flatMap((part) => part.rows),
      services: [...new Set(parts.flatMap((part) => part.services))],
      tasks: parts.flatMap((part) => part.tasks),
      obstacle: parts.find((part) => part.obstacle !== undefined)?.obstacle,
    };
    for (const { id } of merged.rows) groups.set(id, merged);
  }
  return [...new Set(groups.values())];
}

function toGroup(row: VolumeRow): VolumeGroup {
  const what =
    row.spec.HostPath === undefined ? "is outside the engine's storage" : "is a bind mount";
  const obstacle = isEngineManagedVolume(row) ? undefined : `${formatVolumeReference(row)} ${what}`;
  return { rows: [row], services: [], tasks: [], obstacle };
}

/** Yields, for each replica that uses any of `rows`, the ones that it uses. */
function* listReplicaGroups(
  view: WorkloadStateView,
  node: NodeRow,
  rows: readonly VolumeRow[],
): Generator<VolumeGroup> {
  const byName = new Map(rows.map((row) => [row.spec.Name.toLowerCase(), row]));
  const byLocalName = new Map(rows.map((row) => [getVolumeLocalName(row), row]));
  // A claim's name ends with its replica's ordinal, and the replica may be scaled down.
  const claimSlots = rows.map(({ spec }) => Number(/-(\d+)$/.exec(spec.Name)?.[1] ?? 0) + 1);
  const liveTasks = view.tasksOfNode(node.id).filter((task) => !isTaskTerminal(task));
  for (const service of listRows(view.services)) {
    const { taskSpec: spec, task: taskView, isGlobal } = getServiceView(service.spec);
    if (taskView.storage.length === 0 && service.imageVolumes === undefined) continue;
    const localSlots = new Set([
      ...rows.flatMap((row) => listBoundSlots(view, service, row)),
      ...liveTasks.filter(({ serviceId }) => serviceId === service.id).map(({ slot }) => slot),
    ]);
    // Volume rows record no slots for a global service, and a drain removes its task. Match the
    // service by name instead.
    if (isGlobal && rows.some((row) => row.service === service.spec.Name)) localSlots.add(0);
    // A global service that cannot run on this node waits for its claim to move.
    const isPinned =
      isGlobal && (localSlots.size > 0 || compilePlacement(taskView.placement)(node));
    const seen = new Set<string>();
    for (const slot of new Set([...localSlots, ...claimSlots])) {
      const task = { slot, spec, serviceId: service.id };
      const storage = localSlots.has(slot) ? listSlotStorage(service, task, node) : [];
      const used = [
        ...storage.flatMap(({ localName }) => byLocalName.get(localName) ?? []),
        ...listPersistentVolumes(task).flatMap(
          ({ volumeName }) => byName.get(volumeName.toLowerCase()) ?? [],
        ),
      ];
      const ids = used.map(({ id }) => id).join();
      if (used.length === 0 || (seen.has(ids) && !localSlots.has(slot))) continue;
      seen.add(ids);
      const untracked = storage.find(({ localName }) => !byLocalName.has(localName));
      const name = `service ${service.spec.Name}`;
      const obstacle = isPinned
        ? `the global ${name} mounts it`
        : untracked && `${name} also mounts ${untracked.localName}, which is not in use yet`;
      const tasks = view
        .tasksOfService(service.id)
        .filter((one) => one.slot === slot && isTaskLive(one))
        .slice(0, 1)
        // A change of constraints does not restart a task, but applies to its replacement.
        .map((one) => ({ ...one, spec }));
      yield { rows: used, services: [service], tasks, obstacle };
    }
  }
}
