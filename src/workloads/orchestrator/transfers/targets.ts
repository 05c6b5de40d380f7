import {
  getServiceView,
  getVolumeDisplayName,
  getVolumeLocalName,
  isAbsentFromNode,
  isSameMachine,
  isTransferActive,
  type NodeRow,
  toVolumeNodeRef,
  type VolumeRow,
} from "../../../model/workload/index.ts";
import type { WorkloadStateView } from "../../../server/state/index.ts";
import { createPreconditionError } from "../control/errors.ts";
import { getNodeHostname } from "../control/index.ts";
import { compilePlacement, RelocationChecker } from "../plan/index.ts";
import type { VolumeGroup } from "./groups.ts";

/** Returns why a node cannot take part in a transfer, or `undefined` if it can. */
export function explainUnavailableNode(node: NodeRow): string | undefined {
  const { status, description } = node;
  if (status.state !== "ready") return "is down";
  const hasEngine = description?.ReportsVolumes && !description.MissingCapabilities?.containers;
  return hasEngine ? undefined : "has no working Docker Engine";
}

/**
 * Returns the node that should receive a group: the candidate with the fewest volumes among those
 * that can run its replicas. Throws `ControlError` with the reasons if there is none.
 */
export function chooseTarget(
  view: WorkloadStateView,
  group: VolumeGroup,
  candidates: readonly NodeRow[],
  placements = new RelocationChecker(view, group.tasks),
): NodeRow {
  const counts = new Map(
    candidates.map(({ id, inventory }) => [id, inventory?.volumes.length ?? 0]),
  );
  for (const { transfer } of view.volumesInTransfer()) {
    const nodeId = transfer?.target?.nodeId ?? "";
    counts.set(nodeId, (counts.get(nodeId) ?? 0) + 1);
  }
  const byCount = candidates.toSorted((a, b) => (counts.get(a.id) ?? 0) - (counts.get(b.id) ?? 0));
  const reasons: string[] = [];
  for (const node of byCount) {
    const reason = explainUnsuitableTarget(view, group, node, placements);
    if (reason === undefined) return node;
    reasons.push(`${getNodeHostname(node)} ${reason}`);
  }
  const name = group.rows[0] && getVolumeDisplayName(group.rows[0]);
  throw createPreconditionError(
    `no node can receive volume ${name}: ${reasons.slice(0, 5).join("; ") || "there is no other node"}`,
  );
}

/**
 * Returns why a node cannot hold a group and run its replicas. If it can, returns `undefined` and
 * adds the tasks to `placements`.
 */
export function explainUnsuitableTarget(
  view: WorkloadStateView,
  group: VolumeGroup,
  node: NodeRow,
  placements = new RelocationChecker(view, group.tasks),
): string | undefined {
  const unavailable = explainUnavailableNode(node);
  if (unavailable !== undefined) return unavailable;
  if (node.spec.Availability !== "active") return `has the availability ${node.spec.Availability}`;
  const excluding = group.services.find(
    ({ spec }) => !compilePlacement(getServiceView(spec).task.placement)(node),
  );
  if (excluding !== undefined) return `does not meet the constraints of ${excluding.spec.Name}`;
  const taken = findTakenName(view, group, node);
  if (taken !== undefined) return `already has another volume named ${taken}`;
  const diverged = group.rows.find((row) => hasDivergedCopy(row, node));
  if (diverged !== undefined)
    return `has a stale copy that may hold writes that the volume lacks; to delete it, run: kvorum volume rm ${getVolumeDisplayName(diverged)}@${getNodeHostname(node)}`;
  return placements.tryPlace(group.tasks, node.id);
}

/** Reports whether a node has a stale copy that a restore or an adoption has left behind. */
function hasDivergedCopy(row: VolumeRow, node: NodeRow): boolean {
  const machine = toVolumeNodeRef(node.id, node);
  const stale = row.staleCopies?.find((copy) => isSameMachine(copy, machine));
  return stale !== undefined && stale.isSuperseded !== true && !isAbsentFromNode(row, node);
}

/** A stale copy may be replaced, unless it is being deleted. The node checks its engine again. */
function findTakenName(
  view: WorkloadStateView,
  { rows }: VolumeGroup,
  node: NodeRow,
): string | undefined {
  const machine = toVolumeNodeRef(node.id, node);
  const isInTheWay = (other: VolumeRow): boolean => {
    const { binding, removing, transfer } = other;
    if (rows.some(({ id }) => id === other.id)) return false;
    if (isTransferActive(other) && transfer?.target?.nodeId === node.id) return true;
    return removing !== true && binding !== undefined && isSameMachine(binding, machine);
  };
  const taken = rows.find((row) => {
    const name = getVolumeLocalName(row);
    if (view.volumesOfLocalName(name).some(isInTheWay)) return true;
    const found = node.inventory?.volumes.find(({ localName }) => localName === name);
    const stale = row.staleCopies?.find((copy) => isSameMachine(copy, machine));
    if (stale !== undefined) return stale.removing === true;
    return found !== undefined && found.id !== row.id;
  });
  return taken && getVolumeLocalName(taken);
}
