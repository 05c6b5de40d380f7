// The resolver's interface for API requests, which can choose a slot's node before it has any row.

import {
  type ClusterRow,
  getServiceView,
  getVolumeLocalName,
  isSameMachine,
  listSlotStorage,
  listSlotStorageTemplates,
  listVolumeSlots,
  type NodeRow,
  type ServiceRow,
  type ServiceSpec,
  type VolumeBinding,
  type VolumeNodeRef,
  type VolumeRow,
} from "../../../../../model/workload/index.ts";
import type { WorkloadStateView } from "../../../../../server/state/index.ts";
import { compileConstraints } from "../../placement/constraint.ts";
import { isStateful } from "../volumes.ts";

/** Returns the numbers of the slots that have had a node, including those that are scaled down. */
export function listKnownSlots({ volumeBindings = {} }: ServiceRow): readonly number[] {
  return Object.keys(volumeBindings).map(Number);
}

/** Returns the rows that list a slot of a service, among those that the service owns or mounts. */
export function listServiceRecords(
  view: WorkloadStateView,
  service: Pick<ServiceRow, "spec"> & Partial<ServiceRow>,
): readonly VolumeRow[] {
  const { id: serviceId = "", spec, volumeBindings = {} } = service;
  const names = new Set(listNamedVolumes(spec));
  // A name can depend on the slot's number and on its node.
  for (const [slot, { nodeId }] of Object.entries(volumeBindings)) {
    const task = { slot: Number(slot), spec: getServiceView(spec).taskSpec, serviceId };
    for (const { localName } of listSlotStorage(service, task, view.nodes.get(nodeId)))
      names.add(localName);
  }
  const mounted = [...names].flatMap((name) => view.volumesOfLocalName(name));
  const rows = new Set([...view.volumesOfService(spec.Name), ...mounted]);
  return [...rows].filter((row) => listVolumeSlots(row, spec.Name).length > 0);
}

/** Gives slots the node that an operator chose. With an empty node ID, they start without data. */
export function bindSlots(
  service: ServiceRow,
  slots: readonly number[],
  binding: VolumeBinding,
): ServiceRow {
  const chosen = Object.fromEntries(slots.map((slot) => [slot, binding]));
  return { ...service, volumeBindings: { ...service.volumeBindings, ...chosen } };
}

/** Chooses the waiting slot that gets a copy on `hostname`. `rows` are the volumes of that name. */
export function chooseAdoptingSlot(
  { nodes }: WorkloadStateView,
  { volumeBindings = {} }: ServiceRow,
  waiting: readonly number[],
  { hostname, rows }: { readonly hostname: string; readonly rows: readonly VolumeRow[] },
): number | undefined {
  // A snapshot can bind a slot to a node of another cluster, with no row to say what it held.
  const isOpen = (bound: VolumeNodeRef | undefined): boolean =>
    !bound?.nodeId ||
    (nodes.get(bound.nodeId) === undefined &&
      !rows.some((row) => row.binding && isSameMachine(row.binding, bound)));
  const open = waiting.filter((slot) => isOpen(volumeBindings[slot])).sort((a, b) => a - b);
  return open.find((slot) => volumeBindings[slot]?.hostname === hostname) ?? open[0];
}

/**
 * Returns the cluster's row without the bindings that a release before 0.5.0 retained under this
 * service's name. Returns `undefined` if there are none, or if the service has no bindings yet.
 */
export function dropRetainedBindings(
  cluster: ClusterRow,
  { spec, volumeBindings }: ServiceRow,
): ClusterRow | undefined {
  const { retainedBindings: saved = [] } = cluster;
  const retainedBindings = saved.filter(({ serviceName }) => serviceName !== spec.Name);
  const isOutdated = volumeBindings !== undefined && retainedBindings.length < saved.length;
  return isOutdated ? { ...cluster, retainedBindings } : undefined;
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
  const meetsConstraints = compileConstraints(getServiceView(spec).task.placement.Constraints);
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

/** Returns, by slot, the nodes on which a removed service left the named volumes of `spec`. */
function findEarlierBindings(
  view: WorkloadStateView,
  spec: ServiceSpec,
): Record<string, VolumeBinding> {
  const retained = view.cluster?.retainedBindings?.find(
    ({ serviceName }) => serviceName === spec.Name,
  );
  const sharesVolume = listNamedVolumes(spec).some((name) => retained?.volumes.includes(name));
  const bindings = { ...(sharesVolume && retained?.bindings) };
  for (const row of listServiceRecords(view, { spec })) {
    if (row.binding === undefined || row.removing === true) continue;
    const node = view.nodes.get(row.binding.nodeId);
    for (const slot of listVolumeSlots(row, spec.Name)) {
      const isMounted = listSlotStorage(
        { spec },
        { slot, spec: getServiceView(spec).taskSpec },
        node,
      ).some(({ kind, localName }) => kind === "named" && localName === getVolumeLocalName(row));
      if (isMounted) bindings[slot] = row.binding;
    }
  }
  return bindings;
}

function listNamedVolumes(spec: ServiceSpec): readonly string[] {
  return listSlotStorageTemplates(
    { spec },
    { slot: 1, spec: getServiceView(spec).taskSpec },
  ).flatMap(({ kind, localName }) => (kind === "named" ? [localName] : []));
}

function mayHoldSlotData(node: NodeRow, spec: ServiceSpec, slot: number): boolean {
  const { inventory } = node;
  if (inventory === undefined || inventory.isPartial === true) return true;
  return listSlotStorage({ spec }, { slot, spec: getServiceView(spec).taskSpec }, node).some(
    ({ localName }) => inventory.volumes.some((volume) => volume.localName === localName),
  );
}
