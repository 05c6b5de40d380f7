import {
  findVolumes,
  formatVolumeReference,
  getVolumeLocalName,
  isSameMachine,
  listPersistentVolumes,
  listSlotStorage,
  type ServiceRow,
  type TaskRow,
  type VolumeRow,
} from "../../../model/workload/index.ts";
import type { WorkloadStateView } from "../../../server/state/index.ts";
import { isTaskScheduled, isTaskTerminal } from "../../plan/index.ts";
import { createBadRequestError, createNotFoundError } from "../errors.ts";
import { listRows } from "../references.ts";

/** Resolves a user's reference to a volume. Throws if there is no match or more than one. */
export function findVolume(view: WorkloadStateView, text: string): VolumeRow {
  const [first, ...others] = findVolumes(view.volumes, text);
  if (first === undefined) throw createNotFoundError(`volume ${text} not found`);
  if (others.length === 0) return first;
  const names = [first, ...others].slice(0, 10).map(formatVolumeReference);
  throw createBadRequestError(`volume ${text} is ambiguous: use one of ${names.join(", ")}`);
}

/** Returns the scheduled tasks that use a volume and have not ended. */
export function listVolumeTasks(view: WorkloadStateView, row: VolumeRow): readonly TaskRow[] {
  const nodeId = row.binding?.nodeId ?? "";
  const localName = getVolumeLocalName(row);
  return view.tasksOfNode(nodeId).filter((task) => {
    if (!isTaskScheduled(task) || isTaskTerminal(task)) return false;
    if (task.volumes?.some(({ volumeId }) => volumeId === row.id)) return true;
    const service = view.services.get(task.serviceId);
    const storage = service ? listSlotStorage(service, task, view.nodes.get(nodeId)) : [];
    return storage.some((one) => one.localName === localName);
  });
}

/** Returns the slots of a service that are bound to a volume's node and mount the volume by name. */
export function listBoundSlots(
  view: WorkloadStateView,
  service: ServiceRow,
  row: VolumeRow,
): readonly number[] {
  const { binding } = row;
  if (binding === undefined) return [];
  const localName = getVolumeLocalName(row);
  const node = view.nodes.get(binding.nodeId);
  return Object.entries(service.volumeBindings ?? {})
    .filter(([, slotBinding]) => isSameMachine(slotBinding, binding))
    .map(([slot]) => Number(slot))
    .filter((slot) => {
      const task = { slot, serviceId: service.id, spec: service.spec.TaskTemplate };
      return listSlotStorage(service, task, node).some((one) => one.localName === localName);
    });
}

/** Returns the services that refer to a volume, whether or not their tasks are running. */
export function listVolumeServices(view: WorkloadStateView, row: VolumeRow): readonly ServiceRow[] {
  const running = new Set(listVolumeTasks(view, row).map(({ serviceId }) => serviceId));
  return listRows(view.services).filter(
    (service) =>
      running.has(service.id) ||
      refersToVolumeObject(service, row) ||
      listBoundSlots(view, service, row).length > 0,
  );
}

function refersToVolumeObject({ spec }: ServiceRow, row: VolumeRow): boolean {
  if (spec.TaskTemplate.Volumes === undefined) return false;
  const name = row.spec.Name.toLowerCase();
  const slot = Number(/-(\d+)$/.exec(name)?.[1] ?? 0) + 1;
  return listPersistentVolumes({ slot, spec: spec.TaskTemplate }).some(
    ({ volumeName }) => volumeName.toLowerCase() === name,
  );
}
