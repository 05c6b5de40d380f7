// Finds the node of a slot that no volume row lists: one that is starting for the first time, or
// that last ran under an older agent or release.

import { explain } from "../../../../../model/index.ts";
import {
  getTaskView,
  listSlotStorage,
  type NodeRow,
  requiresLocalVolumeNode,
  type ServiceRow,
  type TaskRow,
  toVolumeNodeRef,
  type VolumeBinding,
  type VolumeNodeRef,
} from "../../../../../model/workload/index.ts";
import { hasTaskEverStarted, mayBeRunning } from "../../liveness.ts";
import { compilePlacement } from "../../placement/constraint.ts";
import type { NodeLookup } from "../../placement/node-loads.ts";
import type { SlotTaskList } from "../../service-tasks.ts";
import { shouldTaskRun } from "../../states.ts";
import type { VolumeContext } from "../volume-objects.ts";
import { type RecordContext, resolveVolumeNode, type SlotTask } from "../volumes.ts";
import { listSilentNodes, listSlotHolders } from "./holders.ts";
import { describeSilence, doubt, listHostnames, type SlotDoubt } from "./record.ts";

/** Returns the node that has an unlisted slot's data, or `undefined` if it must be searched for. */
export function inferSlotNode(context: VolumeContext, task: TaskRow): VolumeNodeRef | undefined {
  const { service, slot, nodeLoads } = context;
  const last = findLastNode(service, task.slot, slot, (id) => nodeLoads.host(id)?.node);
  if (last === undefined) return undefined;
  const followed = followSlotData(context, task, last);
  if (followed !== undefined) return followed;
  const node = resolveVolumeNode(last, nodeLoads)?.node;
  if (node !== undefined) return isBindingDisproved(context, task, node) ? undefined : last;
  const heir = findHeir(context, task, last.hostname);
  if (heir === undefined) return last;
  const inherited = toVolumeNodeRef(heir.id, heir);
  return followSlotData(context, task, inherited) ?? inherited;
}

/**
 * Returns the node to which a slot is bound, or `undefined` if the slot's tasks may run anywhere. A
 * task may have started even though its node has not reported the start. In that case, an unbound
 * slot is pinned to the task's node until that node reports the task's end. No timeout applies.
 */
export function findLastNode(
  service: ServiceRow,
  number: number,
  slot: SlotTaskList,
  findNode: NodeLookup,
): VolumeNodeRef | undefined {
  const binding = deriveBinding(service, number, slot, findNode);
  if (binding !== undefined && binding.nodeId !== "") return binding;
  const first = slot.find((task) => {
    // A task that this plan has created has index 0, but is newer than any `service release`.
    const isReleased = task.createIndex > 0 && task.createIndex <= (binding?.index ?? 0);
    return !isReleased && requiresLocalVolumeNode(service, task) && mayBeRunning(task);
  });
  return first && toVolumeNodeRef(first.nodeId, findNode(first.nodeId));
}

/**
 * Returns the binding of a slot that no record lists, because an older agent or leader has started
 * its tasks. Their actual placement overrides the stored binding, which the oldest leaders neither
 * read nor update.
 */
export function deriveBinding(
  service: ServiceRow,
  number: number,
  slot: SlotTaskList,
  findNode: NodeLookup,
): VolumeBinding | undefined {
  const stored = service.volumeBindings?.[number];
  const started = slot.filter(
    (task) => hasTaskEverStarted(task) && requiresLocalVolumeNode(service, task),
  );
  const writer =
    started.find(shouldTaskRun) ??
    started.find(({ createIndex }) => createIndex > (stored?.index ?? 0));
  if (writer === undefined || writer.nodeId === stored?.nodeId) return stored;
  const index = Math.max(stored?.index ?? 0, ...started.map(({ createIndex }) => createIndex));
  return { ...toVolumeNodeRef(writer.nodeId, findNode(writer.nodeId)), index };
}

/**
 * Returns the current node of the data that a slot had on the node `from`, or `undefined` if no
 * volume row records it.
 */
export function followSlotData(
  { service, volumes, nodeLoads }: RecordContext,
  task: SlotTask,
  from: VolumeNodeRef,
): VolumeNodeRef | undefined {
  const node = resolveVolumeNode(from, nodeLoads)?.node;
  const places = listSlotStorage(service, task, node).flatMap(
    ({ localName }) => volumes.findPlace(localName, from) ?? [],
  );
  return places.some(({ isStale }) => !isStale) ? from : places[0]?.row.binding;
}

/**
 * Reports whether the node of a slot without records has none of its volumes, while another node
 * has an unrecorded one. The slot then searches for its data as a new slot does.
 */
function isBindingDisproved(context: VolumeContext, task: TaskRow, node: NodeRow): boolean {
  const { service, volumes } = context;
  const isReported = node.inventory !== undefined && node.inventory.isPartial !== true;
  if (!isReported || service.volumeBindings?.[task.slot]?.nodeId !== node.id) return false;
  const storage = listSlotStorage(service, task, node);
  const mayBeOnNode = storage.some(
    ({ kind, localName }) => kind !== "named" || volumes.inventories.get(node.id, localName),
  );
  if (mayBeOnNode) return false;
  const isEligible = compilePlacement(getTaskView(task.spec).placement);
  return storage
    .flatMap((one) => listSlotHolders(context, task, one, isEligible))
    .some(({ row }) => row === undefined);
}

/** Returns a node that has both the hostname of a slot's removed node and one of its volumes. */
function findHeir(
  { service, volumes, nodeLoads }: VolumeContext,
  task: TaskRow,
  hostname: string,
): NodeRow | undefined {
  return [...nodeLoads.hosts()]
    .map(({ node }) => node)
    .filter((node) => node.description?.Hostname === hostname)
    .find((node) =>
      listSlotStorage(service, task, node).some(
        ({ localName }) =>
          volumes.findPlace(localName, toVolumeNodeRef(node.id, node)) ??
          volumes.inventories.get(node.id, localName),
      ),
    );
}

/**
 * Checks the volumes without a row that a slot would take over from a node that is no longer in the
 * cluster. If the cluster was rebuilt from a snapshot, only their labels tell of a later move.
 */
export function checkInheritedData(
  context: VolumeContext,
  task: TaskRow,
  heir: VolumeNodeRef,
): SlotDoubt | undefined {
  const { service, volumes, nodeLoads } = context;
  const boundId = service.volumeBindings?.[task.slot]?.nodeId;
  const node = resolveVolumeNode(heir, nodeLoads)?.node;
  if (!boundId || nodeLoads.host(boundId) !== undefined || node === undefined) return undefined;
  for (const { kind, localName: name } of listSlotStorage(service, task, node)) {
    if (kind === "bind" || volumes.findPlace(name, heir) !== undefined) continue;
    const silent = listSilentNodes(context, []).filter(({ status }) => status.state !== "down");
    if (silent.length > 0) return describeSilence(silent, name);
    const { generation = 0 } = volumes.inventories.get(node.id, name) ?? {};
    const newer = volumes.inventories
      .list("localName", name)
      .filter(({ volume }) => (volume.generation ?? 0) > generation)
      .flatMap(({ nodeId }) => nodeLoads.host(nodeId) ?? []);
    if (newer.length > 0)
      return doubt(
        explain("data-moved", { volume: name, node: heir.hostname, text: listHostnames(newer) }),
        explain("fix-choose-copy", { command: `kvorum volume adopt --node NODE ${name}` }),
      );
  }
  return undefined;
}
