// Keeps slots with their volumes when a service is removed and created again.
import {
  formatVolumeSlot,
  getVolumeLocalName,
  listSlotStorage,
  listSlotStorageTemplates,
  listVolumeSlots,
  type NodeRow,
  SERVICE_OPTION_LABELS,
  type ServiceRow,
  type ServiceSpec,
  type StorageService,
  type VolumeBinding,
  type VolumeRow,
} from "../../../model/workload/index.ts";
import type { WorkloadStateView } from "../../../server/state/index.ts";
import { compileConstraints, isStateful, omitStoreMetadata } from "../../plan/index.ts";
import type { Transaction } from "../transaction.ts";

/** Removes a service's slots from the records that list them, so that they may start elsewhere. */
export function releaseRecordedSlots(
  tx: Transaction,
  service: Pick<ServiceRow, "spec" | "volumeBindings">,
  isReleased: (slot: number, row: VolumeRow) => boolean,
): void {
  const { Name } = service.spec;
  const nodeIds = new Set(Object.values(service.volumeBindings ?? {}).map(({ nodeId }) => nodeId));
  const onNodes = [...nodeIds].flatMap((nodeId) => tx.view.volumesOfNode(nodeId));
  for (const row of new Set([...onNodes, ...listCandidateRecords(tx.view, service.spec)])) {
    const released = listVolumeSlots(row, Name)
      .filter((slot) => isReleased(slot, row))
      .map((slot) => formatVolumeSlot(Name, slot));
    if (released.length === 0) continue;
    const slots = row.slots?.filter((slot) => !released.includes(slot)) ?? [];
    tx.put("volumes", { ...omitStoreMetadata(row), slots });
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

function listCandidateRecords(view: WorkloadStateView, spec: ServiceSpec): readonly VolumeRow[] {
  const named = listNamedVolumes(spec).flatMap((name) => view.volumesOfLocalName(name));
  return [...view.volumesOfService(spec.Name), ...named];
}

/** Returns the nodes on which the slots of a removed service have left the named volumes of `spec`. */
function findEarlierBindings(
  view: WorkloadStateView,
  spec: ServiceSpec,
): Record<string, VolumeBinding> {
  const retained = view.cluster?.retainedBindings?.find(
    ({ serviceName }) => serviceName === spec.Name,
  );
  const sharesVolume = listNamedVolumes(spec).some((name) => retained?.volumes.includes(name));
  const bindings = { ...(sharesVolume && retained?.bindings) };
  for (const row of listCandidateRecords(view, spec)) {
    if (row.binding === undefined || row.removing === true) continue;
    const node = view.nodes.get(row.binding.nodeId);
    for (const slot of listVolumeSlots(row, spec.Name)) {
      const isMounted = listSlotStorage({ spec }, { slot, spec: spec.TaskTemplate }, node).some(
        ({ kind, localName }) => kind === "named" && localName === getVolumeLocalName(row),
      );
      if (isMounted) bindings[slot] = row.binding;
    }
  }
  return bindings;
}

/**
 * Lets a recreated service find the data of this one, which is being removed, except on removed
 * nodes. Drops the bindings that a release before 0.5.0 saved for its name in the cluster's row.
 */
export function retainVolumeBindings(tx: Transaction, service: ServiceRow): void {
  const { cluster, nodes } = tx.view;
  if (cluster === undefined || service.volumeBindings === undefined) return;
  releaseRecordedSlots(tx, service, (_, { binding }) => !nodes.get(binding?.nodeId ?? ""));
  const { retainedBindings: saved = [] } = cluster;
  const retainedBindings = saved.filter(({ serviceName }) => serviceName !== service.spec.Name);
  if (retainedBindings.length < saved.length)
    tx.put("clusters", { ...omitStoreMetadata(cluster), retainedBindings });
}

/**
 * Returns the volume bindings that a new service inherits from a removed service. The two services
 * must have the same name and at least one volume in common. If a slot's former node is not
 * eligible, the slot starts unbound and the result includes a warning.
 */
export function inheritVolumeBindings(
  view: WorkloadStateView,
  spec: ServiceSpec,
): { readonly row: Pick<ServiceRow, "volumeBindings">; readonly warnings: readonly string[] } {
  if (!isStateful({ spec })) return { row: {}, warnings: [] };
  const meetsConstraints = compileConstraints(spec.TaskTemplate.Placement?.Constraints);
  const volumeBindings: Record<string, VolumeBinding> = {};
  const skipped = new Set<string>();
  for (const [slot, binding] of Object.entries(findEarlierBindings(view, spec))) {
    const node = view.nodes.get(binding.nodeId);
    // If the data has since left the node, the planner looks for it.
    if (node !== undefined && !mayHoldSlotData(node, spec, Number(slot))) continue;
    const isEligible =
      node?.status.state === "ready" &&
      node.spec.Availability === "active" &&
      meetsConstraints(node);
    if (isEligible) volumeBindings[slot] = binding;
    else if (binding.nodeId !== "") skipped.add(binding.hostname);
  }
  const warning = `An earlier service ${spec.Name} left volume data on nodes that cannot run this one: ${[...skipped].join(", ")}. The affected replicas wait for that data, unless its node was removed`;
  return {
    row: Object.keys(volumeBindings).length === 0 ? {} : { volumeBindings },
    warnings: skipped.size === 0 ? [] : [warning],
  };
}

function listNamedVolumes(spec: ServiceSpec): readonly string[] {
  return listSlotStorageTemplates({ spec }, { slot: 1, spec: spec.TaskTemplate }).flatMap(
    ({ kind, localName }) => (kind === "named" ? [localName] : []),
  );
}

function mayHoldSlotData(node: NodeRow, spec: ServiceSpec, slot: number): boolean {
  const { inventory } = node;
  if (inventory === undefined || inventory.isPartial === true) return true;
  return listSlotStorage({ spec }, { slot, spec: spec.TaskTemplate }, node).some(({ localName }) =>
    inventory.volumes.some((volume) => volume.localName === localName),
  );
}
