// Takes over the data of containers that docker compose or an earlier release has started.

import {
  type EngineVolume,
  getAnonymousVolumeName,
  getTaskView,
  getVolumeLocalName,
  hasLastingAnonymousVolumes,
  listSlotStorage,
  listTakeoverNames,
  mayReplaceVolume,
  type NodeRow,
  type ServiceRow,
  type SlotStorage,
  STACK_NAMESPACE_LABEL,
  type TaskRow,
  toVolumeNodeRef,
  type VolumeRow,
  type VolumeWriter,
} from "../../../../model/workload/index.ts";
import type { ServiceDraft } from "../draft.ts";
import { hasTaskEverStarted } from "../liveness.ts";
import type { ReportedVolume } from "./volume-inventories.ts";
import type { VolumeContext } from "./volume-objects.ts";

type ServiceVolumes = Pick<VolumeContext, "service" | "volumes">;

/** Returns the reported volumes whose labels or containers name a service. */
export function listServiceVolumes({
  service,
  volumes,
}: ServiceVolumes): readonly ReportedVolume[] {
  return listTakeoverNames(service.spec).flatMap((name) =>
    volumes.inventories.list("service", name),
  );
}

/** Returns Docker's anonymous volumes that could stand in for one that does not exist yet. */
export function listSubstitutes(
  context: ServiceVolumes,
  { kind, localName }: SlotStorage,
): readonly ReportedVolume[] {
  const { service, volumes } = context;
  if (kind !== "anonymous" || volumes.listPlaces(localName).length > 0) return [];
  if (volumes.inventories.list("localName", localName).some(({ volume }) => !volume.isEmpty))
    return [];
  return listServiceVolumes(context).filter(({ nodeId, volume }) => {
    const isLeaving = volumes
      .listPlaces(volume.localName)
      .some(({ node, isStale, row }) => node.nodeId === nodeId && (isStale || row.removing));
    return !isLeaving && mayReplaceVolume(volume, service.spec, localName);
  });
}

function findSubstitute(
  context: ServiceVolumes,
  storage: SlotStorage,
  node: NodeRow,
): EngineVolume | undefined {
  return listSubstitutes(context, storage).find(({ nodeId }) => nodeId === node.id)?.volume;
}

/** Adopts the anonymous volumes that docker compose has left on the node chosen for a task. */
export function adoptSubstitutes(draft: ServiceDraft, task: TaskRow, node: NodeRow): void {
  const context = { service: draft.service, volumes: draft.planState.volumes };
  for (const storage of listSlotStorage(draft.service, task, node)) {
    const substitute = findSubstitute(context, storage, node);
    if (substitute !== undefined) adopt(draft, storage.localName, substitute);
  }
}

/** Adopts the anonymous volumes that Docker has created for the latest task of each slot. */
export function adoptTaskVolumes(draft: ServiceDraft): void {
  const { service, planState } = draft;
  if (!hasLastingAnonymousVolumes(service)) return;
  for (const { volume } of planState.volumes.inventories.list("service", service.spec.Name)) {
    const { taskId, slot = 0, target = "" } = volume;
    const latest = taskId === undefined ? undefined : draft.slot(slot).find(hasTaskEverStarted);
    if (latest !== undefined && latest.id === taskId)
      adopt(draft, getAnonymousVolumeName(latest, target), volume);
  }
}

function adopt(draft: ServiceDraft, name: string, { localName }: EngineVolume): void {
  const { adoptedVolumes } = draft.service;
  if (adoptedVolumes?.[name] !== localName)
    draft.changeService({ adoptedVolumes: { ...adoptedVolumes, [name]: localName } });
}

/** A container outside the cluster that writes data which a task would be the first to adopt. */
interface ForeignWriter extends VolumeWriter {
  /** Whether the task must wait for the container to stop. Otherwise it starts with a warning. */
  readonly isBlocking: boolean;
}

/** Returns a task's foreign writer on a node, if any. `declared` are the task's volume objects. */
export function findForeignWriter(
  context: VolumeContext,
  task: TaskRow,
  declared: readonly VolumeRow[],
  node: NodeRow,
): ForeignWriter | undefined {
  const { service, volumes } = context;
  const writers = node.inventory?.writers;
  // A global service commonly shares a volume with each node's own containers.
  if (writers === undefined || task.slot === 0) return undefined;
  const findRow = (name: string): VolumeRow | undefined =>
    volumes.findPlace(name, toVolumeNodeRef(node.id, node))?.row;
  const { Mounts = [] } = getTaskView(task.spec).main;
  const isReadOnly = (name: string): boolean => {
    const mounts = Mounts.filter(({ Source }) => Source === name);
    return mounts.length > 0 && mounts.every(({ ReadOnly }) => ReadOnly === true);
  };
  const names = [
    ...declared.map(getVolumeLocalName),
    ...listSlotStorage(service, task, node).map(
      (storage) => (findSubstitute(context, storage, node) ?? storage).localName,
    ),
  ].filter((name) => findRow(name)?.data !== "required" && !isReadOnly(name));
  const found = writers
    .filter(({ localName }) => names.includes(localName))
    .filter((writer) => !writer.localName.startsWith("/") || isPredecessor(service, writer))
    .map((writer) => ({ ...writer, isBlocking: isPredecessor(service, writer) }));
  return found.find(({ isBlocking }) => isBlocking) ?? found[0];
}

/** Reports whether a container belongs to the service, or to the project, that a service replaces. */
function isPredecessor({ spec }: ServiceRow, { localName, service = "" }: VolumeWriter): boolean {
  if (listTakeoverNames(spec).includes(service)) return true;
  const project = spec.Namespace ?? spec.Labels[STACK_NAMESPACE_LABEL];
  return project !== undefined && !localName.startsWith("/") && service.startsWith(`${project}_`);
}
