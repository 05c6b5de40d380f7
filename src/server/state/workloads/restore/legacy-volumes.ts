// The restore rules for volumes of earlier log versions. Old logs replay them, so they must not
// change.

import { appendToGroup } from "../../../../lib/util/collections/maps.ts";
import {
  getVolumeLocalName,
  isEndedState,
  isSameMachine,
  listSlotStorage,
  type ServiceRow,
  type TaskRow,
  toVolumeNodeRef,
  type VolumeBinding,
  type VolumeNodeRef,
  type VolumeRow,
} from "../../../../model/workload/index.ts";
import { listRows, putRow, type Restore, type VolumesByName } from "../../restore/context.ts";
import type { Steps } from "../../steps.ts";
import type { StateTables } from "../../tables/tables.ts";
import { hasCopy, isOnNode, sharesNode } from "./places.ts";

/**
 * Drops the backup's requests to delete data, unless they are still pending. A newer volume may
 * have the same name by now. Only rows of log version 4 have `data`.
 */
export function* dropFinishedRemovals({ current, restored }: Restore): Steps {
  for (const { id, removing, data } of listRows(restored, "volumes")) {
    yield 1;
    if (removing === true && data !== undefined && !current.objects.rows.volumes.get(id)?.removing)
      restored.objects.remove("volumes", id);
  }
}

/**
 * Keeps the rows of the slot volumes that the snapshot does not know, because they describe disks
 * that a restore does not change. Declared volumes are part of their workload's definition, so they
 * go with it. Only rows of log version 4 have `service`. From version 9, `keepVolumeRecords`
 * applies.
 */
export function* keepSlotVolumes(restore: Restore): Steps {
  const { current, restored, knownVolumes: known, newerVolumes } = restore;
  for (const row of restored.objects.rows.volumes.valuesUnder("")) {
    yield 1;
    appendToGroup(known, getVolumeLocalName(row), row);
  }
  for (const row of current.objects.rows.volumes.valuesUnder("")) {
    yield 1;
    const { service, data, removing, spec } = row;
    if (service === undefined || data === undefined || removing || spec.HostPath) continue;
    const rivals = known.get(getVolumeLocalName(row)) ?? [];
    if (rivals.some((rival) => rival.id === row.id || sharesNode(rival, row))) continue;
    // As after the removal of a service, a user may delete the volume in the engine.
    const isReleased =
      findService(restored, service) === undefined &&
      hasCopy(current.objects.rows.nodes.get(row.binding?.nodeId ?? ""), getVolumeLocalName(row));
    putRow(restore, "volumes", isReleased ? { ...row, data: "removable" } : row);
    newerVolumes.push(row);
  }
}

/**
 * Binds each slot whose data has a kept row to that row's node. Deletes the slot's unfinished tasks
 * that would start without the data, because their nodes would not wait for the planner.
 */
export function* rebindSlots(
  restore: Restore,
  service: ServiceRow,
  { tasks, ...rows }: { readonly tasks: readonly TaskRow[] } & KnownRows,
): Generator<number, ServiceRow> {
  const { current, restored, index } = restore;
  const slots = new Map<number, TaskRow[]>();
  for (const slot of Object.keys(service.volumeBindings ?? {})) slots.set(Number(slot), []);
  for (const task of tasks.toSorted((a, b) => b.createIndex - a.createIndex))
    appendToGroup(slots, task.slot, task);
  const rebound: Record<string, VolumeBinding> = {};
  for (const [slot, history] of slots) {
    yield 1;
    const unfinished = history.filter(({ status }) => !isEndedState(status.state));
    const stored = service.volumeBindings?.[slot];
    const nodeId = unfinished[0]?.nodeId ?? stored?.nodeId ?? history[0]?.nodeId ?? "";
    if (nodeId === "") continue;
    const node = restored.objects.rows.nodes.get(nodeId);
    const from = nodeId === stored?.nodeId ? stored : toVolumeNodeRef(nodeId, node);
    const data = findSlotData(restore, { service, slot, from }, rows);
    if (data === undefined) continue;
    const isMisplaced = (task: TaskRow): boolean =>
      task.nodeId !== data.node.nodeId ||
      (data.isAnonymous &&
        task.keepsAnonymousVolumes !== true &&
        isEndedState(current.objects.rows.tasks.get(task.id)?.status.state ?? "remove"));
    const misplaced = unfinished.filter(isMisplaced);
    // The planner adopts the anonymous volumes of a slot's latest task, so no earlier one may stay.
    const deleted = data.isAnonymous && misplaced.length > 0 ? history : misplaced;
    for (const { id } of deleted) restored.objects.remove("tasks", id);
    rebound[slot] = { ...data.node, index };
  }
  if (Object.keys(rebound).length === 0) return service;
  return { ...service, volumeBindings: { ...service.volumeBindings, ...rebound } };
}

interface KnownRows {
  /** The rows in the snapshot. */
  readonly known: VolumesByName;
  readonly kept: VolumesByName;
}

/** Returns the node of the kept row that holds the data of a slot, which was on the node `from`. */
function findSlotData(
  { current, restored }: Restore,
  { service, slot, from }: { service: ServiceRow; slot: number; from: VolumeNodeRef },
  { known, kept }: KnownRows,
): { readonly node: VolumeNodeRef; readonly isAnonymous: boolean } | undefined {
  const { Name, TaskTemplate: spec } = service.spec;
  const node = restored.objects.rows.nodes.get(from.nodeId);
  const storage = listSlotStorage(service, { slot, spec, serviceId: service.id }, node);
  if (storage.some(({ localName }) => known.get(localName)?.some((row) => isOnNode(row, from))))
    return undefined;
  const latest = findService(current, Name)?.volumeBindings?.[slot];
  for (const { kind, localName } of storage) {
    const rows = kept.get(localName) ?? [];
    // Without a stale copy, the slot has either deleted it or found its data only after the
    // snapshot.
    const mayBeElsewhere = ({ generation = 0 }: VolumeRow): boolean =>
      kind === "anonymous" || (node === undefined ? generation > 0 : !hasCopy(node, localName));
    const others = rows.filter(mayBeElsewhere);
    const own = others.filter((row) => row.service === Name);
    const row =
      rows.find((one) => isOnNode(one, from)) ??
      others.find(({ binding }) => binding && latest && isSameMachine(binding, latest)) ??
      (own.length === 1 ? own[0] : undefined);
    if (row?.binding === undefined) continue;
    const isAnonymous = storage.some((one) => one.kind === "anonymous" && kept.has(one.localName));
    return { node: row.binding, isAnonymous };
  }
  return undefined;
}

function findService({ objects }: StateTables, name: string): ServiceRow | undefined {
  return objects.rows.services.get(objects.findId("services", name.toLowerCase()) ?? "");
}
