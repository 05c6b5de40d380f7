import {
  isOneOff,
  listSlotStorage,
  listSlotStorageTemplates,
  type NodeRow,
  type RetainedVolumeBindings,
  type ServiceRow,
  type ServiceSpec,
  type VolumeBinding,
} from "../../../model/workload/index.ts";
import type { WorkloadStateView } from "../../../server/state/index.ts";
import { compileConstraints, isStateful, omitStoreMetadata } from "../../plan/index.ts";
import { MAX_RETAINED_VOLUME_BINDINGS } from "../limits.ts";
import type { Transaction } from "../transaction.ts";

/** Saves a removed service's volume bindings, so that a recreated service can find its data. */
export function retainVolumeBindings(tx: Transaction, service: ServiceRow): void {
  const { cluster } = tx.view;
  if (cluster === undefined || service.volumeBindings === undefined) return;
  if (listNamedVolumes(service.spec).length === 0 || isOneOff(service.spec)) return;
  const { Name } = service.spec;
  const newest = {
    serviceName: Name,
    volumes: listNamedVolumes(service.spec),
    bindings: service.volumeBindings,
  };
  const retainedBindings: RetainedVolumeBindings[] = [];
  let capacity = MAX_RETAINED_VOLUME_BINDINGS;
  for (const entry of [
    newest,
    ...(cluster.retainedBindings ?? []).filter(({ serviceName }) => serviceName !== Name),
  ]) {
    const size = Object.keys(entry.bindings).length;
    if (size > capacity) continue;
    capacity -= size;
    retainedBindings.push(entry);
  }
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
  const retained = view.cluster?.retainedBindings?.find(
    ({ serviceName }) => serviceName === spec.Name,
  );
  const sharesVolume = listNamedVolumes(spec).some((name) => retained?.volumes.includes(name));
  if (retained === undefined || !sharesVolume || !isStateful({ spec }))
    return { row: {}, warnings: [] };
  const meetsConstraints = compileConstraints(spec.TaskTemplate.Placement?.Constraints);
  const volumeBindings: Record<string, VolumeBinding> = {};
  const skipped = new Set<string>();
  for (const [slot, binding] of Object.entries(retained.bindings)) {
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
