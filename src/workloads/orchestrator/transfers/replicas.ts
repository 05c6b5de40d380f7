// The replicas that move with a volume: what they need on the new node, and whether they run there.
import { type Explanation, explain, readError } from "../../../model/index.ts";
import {
  type ArrivingTask,
  getServiceView,
  getVolumeDisplayName,
  isAbsentFromNode,
  isTaskServing,
  type TaskRow,
  toVolumeNodeRef,
  type VolumeRow,
  type VolumeTransfer,
} from "../../../model/workload/index.ts";
import type { WorkloadStateView } from "../../../server/state/index.ts";
import type { Transaction } from "../control/transaction.ts";
import { listVolumeTasks } from "../control/volumes/references.ts";
import {
  describeDelay,
  evictTask,
  groupBySlot,
  hasRunningContainer,
  hasSlotExhaustedRestarts,
  omitStoreMetadata,
  shouldTaskRun,
} from "../plan/index.ts";
import { toArrivingTask } from "../stops/successors.ts";
import { hasUnavailableDependency } from "../unhealthy-tasks.ts";

/** A move returns if a replica is not ready after this long, which allows for a database's recovery. */
const MOVE_START_TIMEOUT_MS = 600_000;
/** A node reports a moved volume at once, so one that it still lacks after this long was deleted. */
const MOVE_REPORT_TIMEOUT_MS = 60_000;
/** A move returns once a replica has failed this often on the new node. */
const MAX_MOVE_START_FAILURES = 3;

/** Lists the running tasks for which a node must prepare, because a transfer restarts them there. */
export function listArrivingTasks(
  view: WorkloadStateView,
  row: VolumeRow,
  nodeId: string,
): readonly ArrivingTask[] {
  const { kind, phase, target, stopsTasks } = row.transfer ?? {};
  const isDestination =
    kind === "move" ? target?.nodeId === nodeId : kind === "export" && stopsTasks;
  if (phase !== "preparing" || !isDestination) return [];
  const users = listVolumeTasks(view, row).filter(hasRunningContainer);
  const tasks = new Set(users.flatMap((task) => listNetworkGroup(view, task)));
  return [...tasks].filter(hasRunningContainer).map((task) => toArrivingTask(view, task));
}

/** Lists the tasks that run on one node because they share a network: an owner and its sidecars. */
function listNetworkGroup(view: WorkloadStateView, task: TaskRow): readonly TaskRow[] {
  const getOwnerId = ({ id, networkTaskId }: TaskRow): string => networkTaskId ?? id;
  return view.tasksOfNode(task.nodeId).filter((other) => getOwnerId(other) === getOwnerId(task));
}

/** Returns the node and the working replicas of volumes whose move is about to stop their tasks. */
export function recordOrigin(
  { view }: Transaction,
  rows: readonly VolumeRow[],
): Pick<VolumeTransfer, "origin"> {
  const node = view.nodes.get(rows[0]?.binding?.nodeId ?? "");
  if (node === undefined) return {};
  const replicas = [...new Set(rows.flatMap((row) => listVolumeTasks(view, row)))]
    .filter((task) => isTaskServing(task) && task.jobIteration === undefined)
    .map(({ serviceId, slot }) => ({ serviceId, slot }));
  return replicas.length === 0
    ? {}
    : { origin: { node: toVolumeNodeRef(node.id, node), replicas } };
}

/** Returns whether a moved volume's replicas run again, or the reason why one of them will not. */
export function checkMovedReplicas(
  { view, now }: Transaction,
  row: VolumeRow,
): "running" | "waiting" | Explanation {
  const isOverdue = now - row.updatedAt > MOVE_START_TIMEOUT_MS;
  let result: "running" | "waiting" =
    !isOverdue && awaitsNewTask(view, row) ? "waiting" : "running";
  for (const slot of listMovedSlots(view, row)) {
    const [newest] = slot;
    const service = view.services.get(newest?.serviceId ?? "");
    if (newest === undefined || service === undefined || slot.some(isTaskServing)) continue;
    // A user may have stopped the replica meanwhile, or its program may have finished.
    const isStopped = getServiceView(service.spec).isSuspended || newest.desiredState === "remove";
    const hasGivenUp = hasSlotExhaustedRestarts(slot);
    if (isStopped || (hasGivenUp && newest.status.state === "complete")) continue;
    const keepsFailing = countFailures(newest) >= MAX_MOVE_START_FAILURES && shouldTaskRun(newest);
    if (isOverdue || hasGivenUp || (keepsFailing && !hasUnavailableDependency(view, service))) {
      const reason =
        readError(newest.status) ?? readError(slot[1]?.status) ?? describeDelay(newest);
      const node = row.binding?.hostname ?? "";
      return explain("move-start-failed", { service: service.spec.Name, node, reason });
    }
    result = "waiting";
  }
  return result;
}

/** Reports whether a moved replica was scaled down and up again, and has no new task yet. */
function awaitsNewTask(view: WorkloadStateView, row: VolumeRow): boolean {
  return (row.transfer?.origin?.replicas ?? []).some(({ serviceId, slot }) => {
    const service = view.services.get(serviceId);
    if (service === undefined) return false;
    const { mode, isSuspended } = getServiceView(service.spec);
    if (isSuspended || mode.kind !== "replicated") return false;
    const tasks = view.tasksOfService(serviceId).filter((task) => task.desiredState !== "remove");
    const filledSlots = new Set(tasks.map((task) => task.slot));
    return !filledSlots.has(slot) && filledSlots.size < mode.replicas;
  });
}

/** Describes a moved volume that its new node no longer has, if there is one. */
export function explainMissingCopy(
  { view, now }: Transaction,
  rows: readonly VolumeRow[],
): Explanation | undefined {
  for (const row of rows) {
    const node = view.nodes.get(row.binding?.nodeId ?? "");
    if (node?.status.state !== "ready" || now - row.updatedAt <= MOVE_REPORT_TIMEOUT_MS) continue;
    const volume = getVolumeDisplayName(row);
    if (isAbsentFromNode(row, node))
      return explain("volume-data-missing", { volume, node: node.agentName });
  }
  return undefined;
}

/** Gives the replicas of a returned volume a new start, whatever their restart policy. */
export function restartMovedReplicas(tx: Transaction, row: VolumeRow): void {
  for (const [newest] of listMovedSlots(tx.view, row).filter(hasSlotExhaustedRestarts))
    if (newest !== undefined) tx.put("tasks", omitStoreMetadata(evictTask(newest, tx.now)));
}

function listMovedSlots(view: WorkloadStateView, row: VolumeRow): (readonly TaskRow[])[] {
  return (row.transfer?.origin?.replicas ?? []).map(
    ({ serviceId, slot }) => groupBySlot(view.tasksOfService(serviceId)).get(slot) ?? [],
  );
}

function countFailures({ restarts, status: { containers = [] } }: TaskRow): number {
  return Math.max(restarts?.count ?? 0, ...containers.map((container) => container.restarts));
}
