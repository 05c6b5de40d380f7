// Declares how changes to services and tasks count toward the quota.

import { estimateSize } from "../../../lib/util/estimate-size.ts";
import {
  labelUpkeep,
  NEUTRAL_WRITE,
  type RowInput,
  type WriteLabel,
} from "../../../model/index.ts";
import type { TaskRow, TaskSpec, WorkloadChange } from "../../../model/workload/index.ts";
import type { WorkloadStateView } from "../../../server/state/index.ts";
import type { SlotChange } from "./service-tasks.ts";

/** How much larger a task's spec may be than its predecessor's without needing room. */
const MAX_REPLACEMENT_GROWTH_BYTES = 1024;

/** Labels a change to a row other than a task. */
export function labelRowChange({ table, seen }: WorkloadChange): WriteLabel {
  return seen === 0 ? labelUpkeep("workloads", table) : NEUTRAL_WRITE;
}

export function labelAddedTask(
  view: Pick<WorkloadStateView, "nodes">,
  task: TaskRow,
  slot: SlotChange,
): WriteLabel {
  return isReplacement(view, task, slot) ? NEUTRAL_WRITE : labelNewTask(task);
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
  view: Pick<WorkloadStateView, "nodes">,
  task: RowInput<TaskRow>,
  { before, after }: SlotChange,
): boolean {
  if (before.every(({ nodeId }) => nodeId === "")) return false;
  const retained = before.filter(({ id }) => after.some((other) => other.id === id));
  // The planner cannot drop a lost node's task, so it must not block later replacements.
  const present = retained.filter(({ nodeId }) => view.nodes.get(nodeId)?.status.state !== "down");
  const isHandover = present.every(({ desiredState }) =>
    ["ready", "running"].includes(desiredState),
  );
  if (present.length > (isHandover ? 2 : 1)) return false;
  return before.some((old) => old.specIndex === task.specIndex || fitsInPlace(task.spec, old.spec));
}
