// Keeps the volume rows in step with the tasks that use them.

import { BugError } from "../../../../lib/util/assert.ts";
import { deepEqual } from "../../../../lib/util/deep-equal.ts";
import { type Explanation, explain, joinExplanations } from "../../../../model/index.ts";
import {
  buildSlotVolumeSpec,
  ENGINE_VOLUME_LABELS,
  getVolumeDisplayName,
  getVolumeLocalName,
  hasBackupLabels,
  hasComposeStorage,
  hasLastingAnonymousVolumes,
  isAbsentFromNode,
  isEngineManagedVolume,
  isMemoryVolume,
  isRequiredAfterUse,
  isSameMachine,
  isSharedVolume,
  isVolumeHeld,
  listSlotStorage,
  listUncoveredTargets,
  type NodeRow,
  type ServiceRow,
  type SlotStorage,
  type TaskRow,
  toVolumeNodeRef,
  type VolumeNodeRef,
  type VolumeRow,
} from "../../../../model/workload/index.ts";
import type { ServiceDraft } from "../draft.ts";
import { hasTaskEverStarted } from "../liveness.ts";
import { isTaskScheduled } from "../placement/node-loads.ts";
import { noteSlowStart, noteUnreadyTime } from "../slow-start.ts";
import { isTaskLive, isTaskTerminal, shouldTaskRun } from "../states.ts";
import { listAdoptableCopies } from "./resolver/holders.ts";
import { resolveVolumeClaims } from "./volume-objects.ts";
import { adoptSubstitutes, listServiceVolumes } from "./volume-takeover.ts";
import { hasPersistentVolumes, listSlotRecords, usesVolumes } from "./volumes.ts";

/** Maximum number of image volumes that a service records. Images declare one or two. */
const MAX_IMAGE_VOLUMES = 32;

/**
 * Binds a task's volumes to the node that was chosen for it, and returns the fields to store with
 * the task. Each row is written even if it is unchanged, so that the assignment conflicts with a
 * concurrent hold or removal.
 */
export function attachVolumes(
  draft: ServiceDraft,
  task: TaskRow,
  node: NodeRow,
): Pick<TaskRow, "volumes" | "keepsAnonymousVolumes" | "adoptedVolumes"> {
  const { service, planState } = draft;
  const declared = hasPersistentVolumes(task.spec) ? bindDeclaredVolumes(draft, task, node) : [];
  const isCompose = hasComposeStorage(service);
  const ref = toVolumeNodeRef(node.id, node);
  const keepsAnonymousVolumes =
    hasLastingAnonymousVolumes(service) && node.description?.ReportsVolumes === true;
  if (keepsAnonymousVolumes) adoptSubstitutes(draft, task, node);
  const slotStorage = listSlotStorage(draft.service, task, node);
  const adopted = slotStorage.flatMap(({ adopted, localName }) =>
    adopted === undefined ? [] : [[adopted.name, localName] as const],
  );
  const mounted = slotStorage.flatMap((storage) => {
    const isExpected =
      storage.kind === "anonymous"
        ? keepsAnonymousVolumes && (storage.mount ?? storage.adopted) !== undefined
        : isCompose;
    // Compose services share data, so the next one must find this volume before it exists.
    const row =
      planState.volumes.findPlace(storage.localName, ref)?.row ??
      (isExpected ? buildSlotVolume(draft, storage, node) : undefined);
    if (row === undefined) return [];
    planState.volumes.write(markInUse(row));
    return [{ name: "", volumeId: row.id }];
  });
  const volumes = [...declared, ...mounted];
  return {
    ...(volumes.length > 0 && { volumes }),
    ...(keepsAnonymousVolumes && { keepsAnonymousVolumes }),
    ...(adopted.length > 0 && { adoptedVolumes: Object.fromEntries(adopted) }),
  };
}

function bindDeclaredVolumes(
  { planState, context }: ServiceDraft,
  task: TaskRow,
  node: NodeRow,
): NonNullable<TaskRow["volumes"]> {
  const { volumes } = planState;
  const claims = resolveVolumeClaims(task, planState);
  if ("error" in claims) throw new BugError(`Task ${task.id} was placed, but ${claims.error.Text}`);
  const binding = { ...toVolumeNodeRef(node.id, node), index: context.index };
  for (const { row } of claims.volumes.filter((one) => !isSharedVolume(one.row.spec))) {
    if (row.binding?.nodeId) {
      volumes.write(markInUse(row.binding.nodeId === node.id ? row : { ...row, binding }));
      continue;
    }
    const copy = listAdoptableCopies(planState, row).find((one) => one.node.id === node.id);
    const generation = copy?.reported?.generation;
    const LocalName = copy?.reported?.localName;
    const adopted = LocalName && { spec: { ...row.spec, LocalName }, data: "required" as const };
    // The declared volume takes the place of the row that a Swarm service or a restore left.
    const previous = volumes.findPlace(LocalName ?? getVolumeLocalName(row), binding)?.row;
    if (previous?.service !== undefined) volumes.delete(previous);
    const inherited = previous?.service === undefined ? {} : getHistory(previous);
    volumes.write({ ...row, binding, ...adopted, ...(generation && { generation }), ...inherited });
  }
  return claims.volumes.map(({ name, row }) => ({
    name,
    volumeId: row.id,
    ...(isSharedVolume(row.spec) && { options: row.spec.Driver?.Options ?? {} }),
  }));
}

/** Returns what a record knows of its data, for the record that replaces it. */
function getHistory({
  generation,
  staleCopies,
  slots,
  directoryId,
}: VolumeRow): Partial<VolumeRow> {
  return {
    ...(generation && { generation }),
    ...(staleCopies && { staleCopies }),
    ...(slots && { slots }),
    ...(directoryId && { directoryId }),
  };
}

/**
 * Clears `data` for a removable volume, which a user may have just deleted, until a task starts
 * with it. Also clears it for a tmpfs or ramfs volume, which earlier releases marked as required.
 */
function markInUse(row: VolumeRow): VolumeRow {
  const { data, ...unused } = row;
  return data === "removable" || isMemoryVolume(row) ? unused : row;
}

export function buildSlotVolume(
  { service, context, planState }: ServiceDraft,
  storage: SlotStorage,
  node: NodeRow,
): VolumeRow {
  const { now, index } = context;
  const isNameTaken = (name: string): boolean => planState.volumes.find(name) !== undefined;
  return buildSlotRecord(service, storage, node, {
    id: context.newVolumeId(),
    now,
    index,
    isNameTaken,
  });
}

interface NewRecordOptions {
  readonly id: string;
  readonly now: number;
  readonly index: number;
  isNameTaken(name: string): boolean;
}

/**
 * Builds the record of a slot's volume or directory. Its name derives from its place, so that the
 * store accepts only one of two concurrent records for the same data.
 */
export function buildSlotRecord(
  service: ServiceRow,
  storage: SlotStorage,
  node: NodeRow,
  { id, now, index, isNameTaken }: NewRecordOptions,
): VolumeRow {
  const place = `${storage.localName}@${node.id}`;
  let Name = place;
  // A volume keeps its name when it moves away.
  for (let count = 1; isNameTaken(Name); count++) Name = `${place}.${count}`;
  const reported = node.inventory?.volumes.find((one) => one.localName === storage.localName);
  const { generation } = reported ?? {};
  return {
    id,
    createIndex: 0,
    modifyIndex: 0,
    createdAt: now,
    updatedAt: now,
    spec: { ...buildSlotVolumeSpec(id, storage, service.spec), Name },
    service: service.spec.Name,
    binding: { ...toVolumeNodeRef(node.id, node), index },
    ...(generation && { generation }),
    // `docker volume prune` could delete it before the task has a container.
    ...(storage.adopted && reported && { data: "required" }),
  };
}

/**
 * Stops the tasks whose volumes are held or have moved. Also records the volumes that tasks have
 * started on without a grant, as happens under an older agent or leader.
 */
export function* recordVolumes(draft: ServiceDraft): Generator<void, void> {
  const { volumes } = draft.planState;
  // While an update removes a service's volumes, its settled slots still use them.
  const mayUseVolumes =
    !draft.areSettledCurrent || usesVolumes(draft.service, { slot: 1, spec: draft.view.taskSpec });
  for (const [, slot] of mayUseVolumes ? draft.slots() : draft.openSlots()) {
    for (const task of slot) {
      const node = draft.findNode(task.nodeId);
      if (node === undefined || !isTaskScheduled(task) || volumes.checkedTasks.has(task)) continue;
      if (volumes.isFull) return draft.scheduleReplan(draft.context.now);
      const hasChanges = recordTaskVolumes(draft, task, slot, node);
      if (!hasChanges && !draft.isGrowthPaused) volumes.checkedTasks.add(task);
      yield;
    }
  }
}

/** Returns whether the task or one of its volumes needed a change. */
function recordTaskVolumes(
  draft: ServiceDraft,
  task: TaskRow,
  slot: readonly TaskRow[],
  node: NodeRow,
): boolean {
  const { service, context } = draft;
  const { volumes, nodeLoads } = draft.planState;
  if (!shouldTaskRun(task) || !usesVolumes(service, task)) return false;
  const ref = toVolumeNodeRef(node.id, node);
  // The labels of a volume can change without a new task.
  const spec = draft.isCurrent(task) ? draft.view.taskSpec : task.spec;
  const records = listSlotRecords({ service, volumes, nodeLoads }, task);
  const findRecord = (localName: string): VolumeRow | undefined => {
    const local = volumes.findPlace(localName, ref)?.row;
    if (local !== undefined && records.includes(local)) return local;
    return records.find((row) => getVolumeLocalName(row) === localName) ?? local;
  };
  const uses = [
    ...(task.volumes ?? []).flatMap(({ name, volumeId }) => {
      const row = name === "" ? undefined : volumes.get(volumeId);
      return row === undefined ? [] : [{ row, storage: undefined }];
    }),
    ...listSlotStorage(service, { ...task, spec }, node)
      .filter(({ kind, adopted }) => kind !== "anonymous" || task.keepsAnonymousVolumes || adopted)
      .map((storage) => ({ row: findRecord(storage.localName), storage })),
  ];
  const [obstacle] = uses.flatMap(
    ({ row }) => (row && findStopReason(row, ref, context.now)) ?? [],
  );
  if (obstacle !== undefined) {
    if (isTaskTerminal(task)) return false;
    const notes = [noteUnreadyTime(task, slot, context.now), noteSlowStart(task, context.now)];
    draft.stop(task, { by: "user", message: joinExplanations([obstacle, ...notes]) });
    return true;
  }
  if (!hasTaskEverStarted(task)) return false;
  let hasChanges = false;
  for (const { row: stored, storage } of uses) {
    const isNew = stored === undefined && storage !== undefined;
    if (isNew && draft.isGrowthPaused) {
      draft.awaitRoom();
      continue;
    }
    const row = isNew ? buildSlotVolume(draft, storage, node) : stored;
    if (row === undefined || !isKnownToExist(row, node, task)) continue;
    const updated = describeUse(draft, task, row, storage);
    if (updated === stored) continue;
    hasChanges = true;
    volumes.write(updated);
  }
  return hasChanges;
}

/** A task can start without creating a volume, for example if its init container fails. */
function isKnownToExist(row: VolumeRow, node: NodeRow, { status }: TaskRow): boolean {
  const isReported = node.inventory !== undefined && node.inventory.isPartial !== true;
  if (isReported && isEngineManagedVolume(row)) return !isAbsentFromNode(row, node);
  // A pod can have a claim that none of its containers mounts.
  return row.service !== undefined && status.startedAt !== undefined;
}

function findStopReason(row: VolumeRow, node: VolumeNodeRef, now: number): Explanation | undefined {
  const name = getVolumeDisplayName(row);
  if (isVolumeHeld(row, now))
    return explain("volume-held", { volume: name, text: row.hold?.reason ?? "" });
  return row.binding?.nodeId && !isSameMachine(row.binding, node)
    ? explain("volume-moved", { volume: name, node: row.binding.hostname })
    : undefined;
}

/** Returns a row as it should be now that a task has started with it, or the same row. */
function describeUse(
  draft: ServiceDraft,
  task: TaskRow,
  row: VolumeRow,
  storage: SlotStorage | undefined,
): VolumeRow {
  const { spec } = draft.service;
  const isRequired = row.binding !== undefined && isRequiredAfterUse(row, task);
  const used = isRequired && row.data !== "required" ? { ...row, data: "required" as const } : row;
  if (storage === undefined || !draft.isCurrent(task)) return used;
  const current = { ...buildSlotVolumeSpec(row.id, storage, spec), Name: row.spec.Name };
  // Of the services that share a directory, the one with backup labels describes it.
  const addsBackups =
    storage.kind === "bind" && !hasBackupLabels(row) && hasBackupLabels({ ...row, spec: current });
  if (row.service !== spec.Name && row.service !== "" && !addsBackups) return used;
  const isCurrent = row.service === spec.Name && deepEqual(current, row.spec);
  return isCurrent ? used : { ...used, spec: current, service: spec.Name };
}

/** Stores the paths of the image's volumes, which only the nodes can find out. */
export function recordImageVolumes(draft: ServiceDraft): void {
  const { service, planState } = draft;
  if (!hasLastingAnonymousVolumes(service)) return forgetImageVolumes(draft);
  const { imageVolumes: stored = [] } = service;
  const reported = listServiceVolumes({ service, volumes: planState.volumes }).flatMap(
    ({ volume }) => volume.target ?? [],
  );
  // The rows also cover data that is missing. Only a service that is starting up can need them.
  const rows = draft.settled === 0 ? planState.volumes.listOwnedRows(service.spec.Name) : [];
  const recorded = rows.flatMap(({ spec }) => spec.Labels[ENGINE_VOLUME_LABELS.target] ?? []);
  const found = listUncoveredTargets(draft.view.taskSpec, [...reported, ...recorded]);
  const imageVolumes = [...new Set([...stored, ...found])].slice(0, MAX_IMAGE_VOLUMES);
  if (imageVolumes.length > stored.length) draft.changeService({ imageVolumes });
}

/** Frees a job from the volumes of its image, once no task is about to start with them. */
function forgetImageVolumes(draft: ServiceDraft): void {
  if (!draft.view.isJob || !draft.service.imageVolumes?.length) return;
  const isStarting = (task: TaskRow): boolean =>
    task.keepsAnonymousVolumes === true && isTaskLive(task) && !hasTaskEverStarted(task);
  if (!draft.slots().some(([, slot]) => slot.some(isStarting)))
    draft.changeService({ imageVolumes: [] });
}
