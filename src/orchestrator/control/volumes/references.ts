import {
  findVolumes,
  formatVolumeReference,
  getServiceView,
  getVolumeDisplayName,
  getVolumeLocalName,
  isSameMachine,
  isTransferActive,
  isVolumeHeld,
  listSlotStorage,
  type NodeRow,
  type ServiceRow,
  type TaskRow,
  toVolumeNodeRef,
  type VolumeRow,
} from "../../../model/workload/index.ts";
import type { WorkloadStateView } from "../../../server/state/index.ts";
import { isTaskScheduled, isTaskTerminal, usesVolumes } from "../../plan/index.ts";
import { createBadRequestError, createNotFoundError, createPreconditionError } from "../errors.ts";
import { listRows } from "../references.ts";

/** Resolves a user's reference to a volume. Throws if there is no match or more than one. */
export function findVolume(view: WorkloadStateView, text: string): VolumeRow {
  const [first, ...others] = findVolumes(view.volumes, text);
  if (first === undefined)
    throw createNotFoundError(describeStaleCopy(view, text) ?? `volume ${text} not found`);
  if (others.length === 0) return first;
  const names = [first, ...others].slice(0, 10).map(formatVolumeReference);
  throw createBadRequestError(`volume ${text} is ambiguous: use one of ${names.join(", ")}`);
}

function describeStaleCopy(view: WorkloadStateView, text: string): string | undefined {
  const row = listRows(view.volumes).find((one) =>
    one.staleCopies?.some(({ hostname }) => text === `${getVolumeDisplayName(one)}@${hostname}`),
  );
  if (row === undefined) return undefined;
  const command = `docker run --rm -v ${getVolumeLocalName(row)}:/v:ro busybox tar -cC /v . > stale.tar`;
  return `volume ${text} is a stale copy; to save it, run on its node: ${command}`;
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
      listDeclaredVolumes(view, service).some(({ id }) => id === row.id) ||
      listBoundSlots(view, service, row).length > 0,
  );
}

/** Like `listVolumeServices`, but for all volumes at once. The keys are volume IDs. */
export function indexVolumeServices(
  view: WorkloadStateView,
): ReadonlyMap<string, readonly ServiceRow[]> {
  const byPlace = new Map(
    listRows(view.volumes).map((row) => [`${row.binding?.nodeId} ${getVolumeLocalName(row)}`, row]),
  );
  const users = new Map<string, ServiceRow[]>();
  for (const service of listRows(view.services)) {
    const spec = service.spec.TaskTemplate;
    if (!usesVolumes(service, { slot: 1, spec })) continue;
    const slots = [
      ...Object.entries(service.volumeBindings ?? {}).map(([slot, { nodeId }]) => ({
        slot: Number(slot),
        nodeId,
        spec,
        serviceId: service.id,
      })),
      ...view.tasksOfService(service.id).filter((task) => !isTaskTerminal(task)),
    ];
    const mounted = slots.flatMap((task) =>
      listSlotStorage(service, task, view.nodes.get(task.nodeId)).flatMap(
        ({ localName }) => byPlace.get(`${task.nodeId} ${localName}`) ?? [],
      ),
    );
    for (const { id } of new Set([...mounted, ...listDeclaredVolumes(view, service)]))
      users.set(id, [...(users.get(id) ?? []), service]);
  }
  return users;
}

function listDeclaredVolumes(view: WorkloadStateView, { spec }: ServiceRow): readonly VolumeRow[] {
  return getServiceView(spec).task.storage.flatMap((storage) => {
    if (storage.kind !== "persistent") return [];
    const { volumeName, perSlot } = storage;
    if (!perSlot) return view.volumes.get(view.idOf("volumes", volumeName) ?? "") ?? [];
    return view
      .volumesWithPrefix(volumeName)
      .filter((row) => /^-\d+$/.test(row.spec.Name.slice(volumeName.length)));
  });
}

/** Returns the volume whose data, or stale copy, has this name on a node. */
export function findVolumeOnNode(
  view: WorkloadStateView,
  localName: string,
  node: NodeRow,
): VolumeRow | undefined {
  const ref = toVolumeNodeRef(node.id, node);
  return listRows(view.volumes).find(
    (row) =>
      getVolumeLocalName(row) === localName &&
      [row.binding ?? [], row.staleCopies ?? []].flat().some((place) => isSameMachine(place, ref)),
  );
}

/** Throws if a volume is being removed or transferred, or is held by another operation. */
export function checkVolumeIsIdle(row: VolumeRow, now: number): void {
  const subject = `volume ${formatVolumeReference(row)}`;
  if (row.removing === true) throw createPreconditionError(`${subject} is being removed`);
  if (isTransferActive(row))
    throw createPreconditionError(
      `${subject} has an unfinished ${row.transfer?.kind}; wait for it, or end it with: kvorum volume cancel ${formatVolumeReference(row)}`,
    );
  if (isVolumeHeld(row, now))
    throw createPreconditionError(
      `${subject} is held for ${row.hold?.reason}; try again afterwards`,
    );
}
