// Stores what the resolver has found, so that all other code needs only the volume rows.

import {
  addVolumeSlot,
  formatVolumeSlot,
  getVolumeLocalName,
  isOneOff,
  listSlotStorage,
  MAX_VOLUME_SLOTS,
  pinsSlots,
  removeVolumeSlots,
  type VolumeBinding,
  type VolumeRow,
} from "../../../../../model/workload/index.ts";
import type { ServiceDraft } from "../../draft.ts";
import { hasTaskEverStarted } from "../../liveness.ts";
import { buildSlotVolume } from "../volume-records.ts";
import {
  isStateful,
  listSlotRecords,
  type RecordContext,
  resolveVolumeNode,
  type SlotTask,
} from "../volumes.ts";
import { listKnownSlots } from "./bindings.ts";
import { findRecordedNode } from "./resolve.ts";
import { deriveBinding, followSlotData } from "./unlisted-slots.ts";

/**
 * Adds each slot that has run to the `slots` of its volume rows. Also copies the slot's node to the
 * service's bindings, for volumes without a row and for servers of the previous release. Yields
 * between slots.
 */
export function* storeSlotRecords(draft: ServiceDraft): Generator<void, void> {
  const { service } = draft;
  const { volumes, nodeLoads } = draft.planState;
  const { volumeBindings: stored = {} } = service;
  const context = { service, volumes, nodeLoads };
  const hasData = isStateful(service);
  const slots = hasData ? draft.slots() : draft.openSlots();
  const used = slots.flatMap(([key, slot]) =>
    hasData || slot.some(hasTaskEverStarted) ? key : [],
  );
  const changed: Record<string, VolumeBinding> = {};
  for (const slot of new Set([...used, ...listKnownSlots(service)])) {
    if (typeof slot !== "number") continue;
    yield;
    const task = { slot, spec: draft.view.taskSpec, serviceId: service.id };
    const binding = findConfirmedNode(draft, context, task);
    if (binding !== undefined && binding.nodeId !== stored[slot]?.nodeId) changed[slot] = binding;
    if (!binding?.nodeId || isOneOff(service.spec)) continue;
    for (const row of listChangedRows(draft, context, task, binding))
      if (volumes.isFull) draft.scheduleReplan(draft.context.now);
      else volumes.write(row);
  }
  if (Object.keys(changed).length > 0)
    draft.changeService({ volumeBindings: { ...stored, ...changed } });
}

/** Returns a slot's node if a row, a reported start or an operator's choice confirms it. */
function findConfirmedNode(
  draft: ServiceDraft,
  context: RecordContext,
  task: SlotTask,
): VolumeBinding | undefined {
  const { index } = draft.context;
  const recorded = findRecordedNode(context, task);
  if (recorded !== undefined) return { ...recorded, index };
  const binding = deriveBinding(draft.service, task.slot, draft.slot(task.slot), draft.findNode);
  if (!binding?.nodeId || !resolveVolumeNode(binding, context.nodeLoads)) return binding;
  const node = followSlotData(context, task, binding);
  return node?.nodeId && node !== binding ? { ...node, index } : binding;
}

/** Returns the rows to write so that, for each of a slot's volumes, exactly one row lists it. */
function listChangedRows(
  draft: ServiceDraft,
  context: RecordContext,
  task: SlotTask,
  binding: VolumeBinding,
): readonly VolumeRow[] {
  const { service, volumes } = context;
  const node = draft.findNode(binding.nodeId);
  const entry = formatVolumeSlot(service.spec.Name, task.slot);
  const storage = listSlotStorage(service, task, node);
  const records = listSlotRecords(context, task);
  const places = storage.flatMap(({ localName }) => volumes.findPlace(localName, binding) ?? []);
  // If the slot last ran before volumes had rows, create a row for each volume that its node
  // reports.
  if (places.length === 0 && node !== undefined && !draft.isGrowthPaused)
    return storage
      .filter(
        ({ kind, localName }) => kind === "named" && volumes.inventories.get(node.id, localName),
      )
      .map((one) => ({ ...buildSlotVolume(draft, one, node), data: "required", slots: [entry] }));
  return places.flatMap(({ row, isStale }) => {
    if (isStale || !pinsSlots(row, node)) return [];
    const listing = records.filter((one) => getVolumeLocalName(one) === getVolumeLocalName(row));
    if (listing.length === 0)
      return row.slots?.length === MAX_VOLUME_SLOTS ? [] : [addVolumeSlot(row, entry)];
    // After the restore of another cluster's snapshot, the rows of both clusters can list the slot.
    const rivals = listing.includes(row) ? listing.filter((one) => one !== row) : [];
    return rivals.map((rival) => removeVolumeSlots(rival, [entry]));
  });
}
