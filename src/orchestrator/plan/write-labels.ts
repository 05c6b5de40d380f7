// Declares how changes to services and tasks count toward the quota.
import { estimateSize } from "../../lib/util/estimate-size.ts";
import { labelUpkeep, NEUTRAL_WRITE, type RowInput, type WriteLabel } from "../../model/index.ts";
import type { TaskRow, TaskSpec, WorkloadChange } from "../../model/workload/index.ts";
import type { WorkloadStateView } from "../../server/state/index.ts";
import { getSlotKey, type ServiceTaskIndex } from "./service-tasks.ts";

/** How much larger a task's spec may be than its predecessor's without needing room. */
const MAX_REPLACEMENT_GROWTH_BYTES = 1024;

/** Labels a planned change. A slot's tasks form a group, so that none stops without its successor. */
export function labelPlannedChange(
  change: WorkloadChange,
  view: WorkloadStateView | undefined,
  tasksByService: ReadonlyMap<string, ServiceTaskIndex>,
): WriteLabel {
  if (change.table !== "tasks" || "delete" in change)
    return change.seen === 0 ? labelUpkeep("workloads", change.table) : NEUTRAL_WRITE;
  const { put: task, seen } = change;
  const key = getSlotKey(task);
  const slot = tasksByService.get(task.serviceId)?.slots.get(key) ?? [];
  const label = seen !== 0 || isReplacement(view, task, slot) ? NEUTRAL_WRITE : labelNewTask(task);
  return { ...label, group: `${task.serviceId} ${key}` };
}

export function labelNewTask({ spec, serviceId }: RowInput<TaskRow>): WriteLabel {
  return labelUpkeep("workloads", spec.Namespace ?? "", serviceId);
}

/** Reports whether a task with `spec` can take the place of one with `old` without more room. */
export function fitsInPlace(spec: TaskSpec, old: TaskSpec): boolean {
  return estimateSize(spec) - estimateSize(old) <= MAX_REPLACEMENT_GROWTH_BYTES;
}

/**
 * Reports whether a task follows one that had a node, in a slot without history. A slot thus gets
 * at most three rows without room. After a refusal, the planner drops the slot's history.
 */
function isReplacement(
  view: WorkloadStateView | undefined,
  task: RowInput<TaskRow>,
  slot: readonly TaskRow[],
): boolean {
  if (slot.every(({ nodeId }) => nodeId === "")) return false;
  // The planner cannot drop a lost node's task, so it must not block later replacements.
  const present = slot.filter(({ nodeId }) => view?.nodes.get(nodeId)?.status.state !== "down");
  const isHandover = present.every(({ desiredState }) =>
    ["ready", "running"].includes(desiredState),
  );
  if (present.length > (isHandover ? 2 : 1)) return false;
  return slot.some((old) => old.specIndex === task.specIndex || fitsInPlace(task.spec, old.spec));
}
