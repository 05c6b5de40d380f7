// Keeps the slots of services filled when even the quota's reserve is used up.
import { estimateSize } from "../../lib/util/estimate-size.ts";
import type { RowInput } from "../../model/index.ts";
import type { TaskRow, WorkloadChange } from "../../model/workload/index.ts";
import { type Growth, type StateStore, sumGrowth, type WorkloadStateView } from "../state/index.ts";
import { MAX_FREE_SPEC_GROWTH_BYTES } from "./limits.ts";

type SoleTasks = Map<string, TaskRow | undefined>;

/**
 * Estimates the growth of each change of a controller. The successor of a slot's only task is free
 * if that task has a node, so the excess is at most one row for each task that the nodes run. The
 * planner makes further room by dropping the slot's history.
 */
export function estimateWithFreeReplacements(
  state: StateStore,
  changes: readonly WorkloadChange[],
): readonly Growth[] {
  const view = state.workloads.view();
  const slotsByService = new Map<string, SoleTasks>();
  return state.estimateChangesGrowth(changes, "leader").map((growth, at) => {
    const task = findTask(changes[at]);
    if (task === undefined || growth.bytes === 0 || growth.priority !== "upkeep") return growth;
    const slots = slotsByService.get(task.serviceId) ?? findSoleTasks(view, task.serviceId);
    slotsByService.set(task.serviceId, slots);
    const old = slots.get(getSlotKey(task));
    slots.delete(getSlotKey(task));
    if (old === undefined || old.nodeId === "") return growth;
    const addedBytes = estimateSize(task.spec) - estimateSize(old.spec);
    return addedBytes <= MAX_FREE_SPEC_GROWTH_BYTES ? sumGrowth([]) : growth;
  });
}

/** Returns `fitting` without the updates that would stop a task whose successor was refused. */
export function omitUnreplacedStops(
  changes: readonly WorkloadChange[],
  fitting: readonly WorkloadChange[],
): readonly WorkloadChange[] {
  const admitted = new Set(fitting);
  const refused = changes.flatMap((change) =>
    admitted.has(change) ? [] : (findTask(change) ?? []),
  );
  const refusedSlots = new Set(refused.map(getSlotKey));
  return fitting.filter((change) => {
    const task = findTask(change);
    return task === undefined || !refusedSlots.has(getSlotKey(task));
  });
}

/** Maps each slot to its only task, or to `undefined` if it has several. */
function findSoleTasks(view: WorkloadStateView, serviceId: string): SoleTasks {
  const lost: SoleTasks = new Map();
  const slots: SoleTasks = new Map();
  for (const task of view.tasksOfService(serviceId)) {
    const key = getSlotKey(task);
    // The planner cannot drop a lost node's task, so it must not block later replacements.
    if (view.nodes.get(task.nodeId)?.status.state === "down") lost.set(key, task);
    else slots.set(key, slots.has(key) ? undefined : task);
  }
  return new Map([...lost, ...slots]);
}

function findTask(change: WorkloadChange | undefined): RowInput<TaskRow> | undefined {
  return change?.table === "tasks" && "put" in change ? change.put : undefined;
}

/** Identifies a replica by its number, and a task of a global service by its node. */
function getSlotKey({ serviceId, slot, nodeId }: RowInput<TaskRow>): string {
  return `${serviceId} ${slot === 0 ? nodeId : slot}`;
}
