// Removes slots from the volume rows that list them.

import {
  formatVolumeSlot,
  getVolumeLocalName,
  listSlotStorage,
  listVolumeSlots,
  removeVolumeSlots,
  SERVICE_OPTION_LABELS,
  type ServiceRow,
  type StorageService,
  type VolumeRow,
} from "../../../../model/workload/index.ts";
import { dropRetainedBindings, listServiceRecords, omitStoreMetadata } from "../../plan/index.ts";
import type { Transaction } from "../transaction.ts";

/** Removes a service's slots from the records that list them, so that they may start elsewhere. */
export function releaseRecordedSlots(
  tx: Transaction,
  service: Pick<ServiceRow, "spec">,
  isReleased: (slot: number, row: VolumeRow) => boolean,
  rows: readonly VolumeRow[] = listServiceRecords(tx.view, service),
): void {
  const { Name } = service.spec;
  for (const row of rows) {
    const released = listVolumeSlots(row, Name)
      .filter((slot) => isReleased(slot, row))
      .map((slot) => formatVolumeSlot(Name, slot));
    if (released.length > 0) tx.put("volumes", omitStoreMetadata(removeVolumeSlots(row, released)));
  }
}

/**
 * Releases a service's slots from the volumes that its labels exempt from pinning. The slots may now
 * write elsewhere, so they must not return to these copies when the labels are removed.
 */
export function releaseExemptSlots(tx: Transaction, service: StorageService): void {
  const { spec } = service;
  const {
    [SERVICE_OPTION_LABELS.volumes]: all,
    [SERVICE_OPTION_LABELS.sharedMounts]: some,
    ...Labels
  } = spec.Labels;
  if (all === undefined && some === undefined) return;
  const unlabelled = { ...service, spec: { ...spec, Labels } };
  releaseRecordedSlots(tx, unlabelled, (slot, row) => {
    const node = tx.view.nodes.get(row.binding?.nodeId ?? "");
    const isPinned = (one: StorageService): boolean =>
      listSlotStorage(one, { slot, spec: spec.TaskTemplate }, node).some(
        ({ localName }) => localName === getVolumeLocalName(row),
      );
    return isPinned(unlabelled) && !isPinned(service);
  });
}

/**
 * Releases a service's slots whose nodes were removed, so that a later service of this name does
 * not wait for them. Call this when the service is removed.
 */
export function releaseLostSlots(tx: Transaction, service: ServiceRow): void {
  const { cluster, nodes } = tx.view;
  releaseRecordedSlots(tx, service, (_, { binding }) => !nodes.get(binding?.nodeId ?? ""));
  const changed = cluster && dropRetainedBindings(cluster, service);
  if (changed !== undefined) tx.put("clusters", omitStoreMetadata(changed));
}
