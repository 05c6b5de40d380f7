// Binds the slots of a service to the nodes that hold their data.
import {
  addVolumeSlot,
  formatVolumeSlot,
  getServiceView,
  getTaskView,
  getVolumeLocalName,
  isOneOff,
  isSameMachine,
  listSlotStorage,
  listSlotStorageTemplates,
  MAX_VOLUME_SLOTS,
  pinsSlots,
  requiresLocalVolumeNode,
  type ServiceRow,
  type StorageService,
  type TaskRow,
  type TaskSpec,
  toVolumeNodeRef,
  type VolumeBinding,
  type VolumeNodeRef,
  type VolumeRow,
} from "../../../model/workload/index.ts";
import type { ServiceDraft } from "../draft.ts";
import { hasTaskEverStarted, mayBeRunning } from "../liveness.ts";
import type { NodeLoadTracker, NodeLookup, SchedulerNodeInfo } from "../placement/node-loads.ts";
import type { SlotTaskList } from "../service-tasks.ts";
import { shouldTaskRun } from "../states.ts";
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

/** Reports whether a service's own volume has its data on a node that all its slots have left. */
export function isLeftBehindBy(service: ServiceRow, row: VolumeRow): boolean {
  const { binding, data, removing } = row;
  if (row.service !== service.spec.Name || !binding?.nodeId) return false;
  if (data !== "required" || removing === true) return false;
  return !Object.values(service.volumeBindings ?? {}).some(
    (bound) => isSameMachine(bound, binding) || bound.hostname === binding.hostname,
  );
}

type RecordContext = Pick<VolumeContext, "service" | "volumes" | "nodeLoads">;
type SlotTask = Pick<TaskRow, "slot" | "spec" | "serviceId">;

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
 * Returns the node of a slot's records. They differ while an operator takes the volumes from a lost
 * node one by one, and the slot then stays with the node that it was given last.
 */
export function findRecordedNode(
  context: RecordContext,
  task: SlotTask,
): VolumeBinding | undefined {
  const nodes = listSlotRecords(context, task).flatMap(({ binding }) => binding ?? []);
  const stored = context.service.volumeBindings?.[task.slot];
  const newestFirst = nodes.toSorted((a, b) => b.index - a.index);
  return newestFirst.find((node) => node.hostname === stored?.hostname) ?? newestFirst[0];
}

/**
 * Returns the binding of a slot that no record lists, because an older agent or leader has started
 * its tasks. Their actual placement overrides the stored binding, which the oldest leaders neither
 * read nor update.
 */
function deriveBinding(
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
 * Returns the node to which a slot is bound, or `undefined` if the slot's tasks may run anywhere. A
 * task may have started even though its node has not reported the start. In that case, an unbound
 * slot is pinned to the task's node until that node reports the task's end. No timeout applies.
 */
export function findSlotVolumeNode(
  service: ServiceRow,
  number: number,
  slot: SlotTaskList,
  findNode: NodeLookup,
): VolumeNodeRef | undefined {
  const binding = deriveBinding(service, number, slot, findNode);
  if (binding !== undefined && binding.nodeId !== "") return binding;
  const first = slot.find((task) => {
    const isReleased = task.createIndex <= (binding?.index ?? 0);
    return !isReleased && requiresLocalVolumeNode(service, task) && mayBeRunning(task);
  });
  return first && toVolumeNodeRef(first.nodeId, findNode(first.nodeId));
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
 * Returns the node that now has the data which a slot had on the node `from`. Returns `undefined` if
 * no volume row tells.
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
 * Stores the node of each slot's data, so that it stays known after the tasks and stale copies that
 * lead to it are deleted. Returns whether any binding changed. Yields between slots.
 */
export function* recordVolumeBindings(draft: ServiceDraft): Generator<void, boolean> {
  const { service } = draft;
  const { volumeBindings: stored = {} } = service;
  const hasData = isStateful(service);
  const slots = hasData ? draft.slots() : draft.openSlots();
  const used = slots.flatMap(([key, slot]) =>
    hasData || slot.some(hasTaskEverStarted) ? key : [],
  );
  const changed: Record<string, VolumeBinding> = {};
  for (const key of new Set([...used, ...Object.keys(stored).map(Number)])) {
    if (typeof key !== "number") continue;
    yield;
    const binding = findCurrentBinding(draft, key);
    if (binding !== undefined && binding.nodeId !== stored[key]?.nodeId) changed[key] = binding;
    if (binding?.nodeId) addSlotToRecords(draft, key, binding);
  }
  if (Object.keys(changed).length === 0) return false;
  draft.changeService({ volumeBindings: { ...stored, ...changed } });
  return true;
}

/** Returns a slot's binding, corrected for a move that a restored or recreated service has missed. */
function findCurrentBinding(draft: ServiceDraft, slot: number): VolumeBinding | undefined {
  const { service, planState, context } = draft;
  const { volumes, nodeLoads } = planState;
  const task = { slot, spec: draft.view.taskSpec, serviceId: service.id };
  const recorded = findRecordedNode({ service, volumes, nodeLoads }, task);
  if (recorded !== undefined) return { ...recorded, index: context.index };
  const binding = deriveBinding(service, slot, draft.slot(slot), draft.findNode);
  if (!binding?.nodeId || resolveVolumeNode(binding, nodeLoads) === undefined) return binding;
  const node = followSlotData({ service, volumes, nodeLoads }, task, binding);
  return node?.nodeId && node !== binding ? { ...node, index: context.index } : binding;
}

/** Lists a slot in the records of the volumes that it used under an older agent or leader. */
function addSlotToRecords(draft: ServiceDraft, slot: number, node: VolumeNodeRef): void {
  const { service, planState, context } = draft;
  const { volumes, nodeLoads } = planState;
  if (isOneOff(service.spec)) return;
  const task = { slot, spec: draft.view.taskSpec, serviceId: service.id };
  const recorded = listSlotRecords({ service, volumes, nodeLoads }, task).map(getVolumeLocalName);
  for (const { localName } of listSlotStorage(service, task, draft.findNode(node.nodeId))) {
    const { row, isStale } = volumes.findPlace(localName, node) ?? {};
    if (row?.data !== "required" || isStale || recorded.includes(localName)) continue;
    const listed = addVolumeSlot(row, formatVolumeSlot(service.spec.Name, slot));
    if (listed === row || row.slots?.length === MAX_VOLUME_SLOTS) continue;
    if (volumes.isFull || !volumes.write(listed)) draft.scheduleReplan(context.now);
  }
}
