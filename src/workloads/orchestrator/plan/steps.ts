// Builds the steps of a plan, and decides which of their changes must commit together.

import { NEUTRAL_WRITE } from "../../../model/index.ts";
import {
  isTaskReady,
  type PlanGroup,
  type PlannedChange,
  type PlanStep,
  TASK_DECISION_FIELDS,
  type TaskDecision,
  type TaskRow,
  type WorkloadChange,
} from "../../../model/workload/index.ts";
import type { WorkloadStateView } from "../../../server/state/index.ts";
import { isTaskScheduled } from "./placement/node-loads.ts";
import type { SlotChange, SlotTaskList } from "./service-tasks.ts";
import { isTaskLive } from "./states.ts";
import { omitStoreMetadata } from "./store-metadata.ts";
import { labelAddedTask, labelRowChange } from "./write-labels.ts";

const DECISION_FIELDS: ReadonlySet<string> = new Set(TASK_DECISION_FIELDS);

export function listStepChanges(step: PlanStep): readonly WorkloadChange[] {
  return step.flat().map(({ change }) => change);
}

/** Builds a step of one group, from changes to rows other than tasks. */
export function buildRowStep(changes: readonly WorkloadChange[]): PlanStep {
  return [changes.map((change) => ({ change, label: labelRowChange(change) }))];
}

/**
 * Builds a service's step from the changes to its own row, its volumes and its slots. The changes
 * to a slot are always in one group. The order of the groups makes it safe to commit any leading
 * part:
 *
 * 1. The rows from which the tasks were planned.
 * 2. Slots that lose a task, because a surge limit may allow an extra task only in exchange.
 * 3. Slots that need no room in the store, so that a full store does not block them.
 * 4. Slots that attach volumes to a task. They form one group with the volumes' rows, so that they
 *    conflict with a concurrent hold or removal of a volume.
 * 5. Other slots that need room.
 */
export function buildServiceStep(
  view: Pick<WorkloadStateView, "nodes">,
  rows: readonly WorkloadChange[],
  slots: readonly SlotChange[],
): PlanStep {
  const shrinking: PlanGroup[] = [];
  const mounting: PlanGroup[] = [];
  const neutral: PlanGroup[] = [];
  const growing: PlanGroup[] = [];
  let isMountingSlotShrinking = false;
  for (const slot of slots) {
    const group = buildSlotGroup(view, slot);
    if (group.length === 0) continue;
    const isShrinking = countActive(slot.after) < countActive(slot.before);
    if (attachesVolumes(slot)) {
      mounting.push(group);
      isMountingSlotShrinking ||= isShrinking;
    } else if (isShrinking) shrinking.push(group);
    else if (group.every(({ label }) => label.class === "neutral")) neutral.push(group);
    else growing.push(group);
  }
  const isMounted = ({ table }: WorkloadChange): boolean =>
    table === "volumes" && mounting.length > 0;
  const head = buildRowStep(rows.filter((row) => !isMounted(row)));
  const mounts = [...buildRowStep(rows.filter(isMounted)), ...mounting].flat();
  const middle = isMountingSlotShrinking ? [mounts, ...neutral] : [...neutral, mounts];
  return [...head, ...shrinking, ...middle, ...growing].filter(({ length }) => length > 0);
}

function countActive(slot: SlotTaskList): number {
  return slot.filter((task) => isTaskLive(task) && isTaskScheduled(task)).length;
}

function attachesVolumes({ before, after }: SlotChange): boolean {
  return after.some(
    ({ id, volumes }) =>
      volumes !== undefined && volumes !== before.find((old) => old.id === id)?.volumes,
  );
}

function buildSlotGroup(view: Pick<WorkloadStateView, "nodes">, slot: SlotChange): PlanGroup {
  const unmatched = new Map(slot.before.map((task) => [task.id, task]));
  const group: PlannedChange[] = [];
  for (const task of slot.after.toReversed()) {
    const stored = unmatched.get(task.id);
    unmatched.delete(task.id);
    if (stored === undefined)
      group.push({ change: buildPut(task), label: labelAddedTask(view, task, slot) });
    else if (stored !== task) group.push(buildTaskUpdate(stored, task));
  }
  for (const task of unmatched.values()) group.push(buildTaskDeletion(task));
  return group;
}

export function buildTaskDeletion({ id, modifyIndex }: TaskRow): PlannedChange {
  return { change: { table: "tasks", seen: modifyIndex, delete: id }, label: NEUTRAL_WRITE };
}

export function buildTaskUpdate(stored: TaskRow, task: TaskRow): PlannedChange {
  const isDecision = !reliesOnStatus(stored, task) && changesOnlyDecision(stored, task);
  return {
    change: buildPut(task),
    decision: isDecision ? buildDecision(task) : undefined,
    label: NEUTRAL_WRITE,
  };
}

/** Reports whether a change must be planned again if the task's status changes first. */
function reliesOnStatus(stored: TaskRow, { desiredState, jobIteration }: TaskRow): boolean {
  // A task that does not serve is replaced at once, whereas a serving one needs a successor first.
  if (desiredState === "shutdown" && isTaskLive(stored) && !isTaskReady(stored)) return true;
  // A task can be held back only before it starts, and a completed job task must keep its result.
  return desiredState === "ready" || jobIteration !== undefined;
}

function changesOnlyDecision(stored: TaskRow, task: TaskRow): boolean {
  const fields = Object.keys(task) as (keyof TaskRow)[];
  return fields.every((field) => DECISION_FIELDS.has(field) || task[field] === stored[field]);
}

function buildDecision({
  id,
  modifyIndex,
  desiredState,
  reason,
  holdsSlot,
}: TaskRow): TaskDecision {
  const decide = { id, desiredState, reason, ...(holdsSlot !== undefined && { holdsSlot }) };
  return { table: "tasks", seen: modifyIndex, decide };
}

function buildPut(task: TaskRow): WorkloadChange {
  return { table: "tasks", seen: task.modifyIndex, put: omitStoreMetadata(task) };
}
