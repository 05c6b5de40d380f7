import { explain } from "../../../model/index.ts";
import type { TaskRow } from "../../../model/workload/index.ts";
import { checkAvailable } from "./availability.ts";
import type { ServiceDraft, StopReason } from "./draft.ts";
import { MAX_NEW_TASKS_PER_PLAN } from "./limits.ts";
import { addTask } from "./new-task.ts";
import { isTaskScheduled } from "./placement/node-loads.ts";
import type { SlotKey, SlotTaskList } from "./service-tasks.ts";
import { hasSlotExhaustedRestarts, isTaskLive, isTaskTerminal, shouldTaskRun } from "./states.ts";

/**
 * Reports whether a task still occupies a slot with a stable identity, as in a StatefulSet. A
 * scheduled task occupies its slot until its node reports that the task has ended, or until the
 * node is removed.
 */
export function holdsSlotIdentity(draft: ServiceDraft, task: TaskRow): boolean {
  return (
    draft.view.identity !== "none" &&
    isTaskScheduled(task) &&
    !isTaskTerminal(task) &&
    draft.findNode(task.nodeId) !== undefined
  );
}

/**
 * Reports whether an existing task still holds the slot's identity, in which case no new task may
 * be created in the slot.
 */
export function isSlotOccupied(draft: ServiceDraft, slot: SlotTaskList): boolean {
  return slot.some((task) => holdsSlotIdentity(draft, task));
}

/** Reports whether a slot of an ordered service must wait for a lower slot to become available. */
export function isBlockedByLowerOrdinal(draft: ServiceDraft, number: number): boolean {
  if (draft.view.identity !== "ordered" || draft.service.job !== undefined) return false;
  for (let lower = 1; lower < number; lower++) if (!isUp(draft, draft.slot(lower))) return true;
  return false;
}

function isUp(draft: ServiceDraft, slot: SlotTaskList): boolean {
  return hasSlotExhaustedRestarts(slot) || slot.some((task) => checkAvailable(draft, task));
}

/** Fills exactly the slots from 1 to `replicas`, and removes all higher ones. */
export function planStatefulReplicas(draft: ServiceDraft, replicas: number): void {
  const isOrdered = draft.view.identity === "ordered";
  const surplus = draft.slots().filter(([key]) => Number(key) > replicas);
  stopTasksInSlots(draft, surplus, {
    by: "scale",
    message: explain("wants-fewer"),
    remove: true,
  });
  let created = 0;
  for (let number = 1; number <= replicas; number++) {
    const slot = draft.slot(number);
    if (
      !slot.some(shouldTaskRun) &&
      !hasSlotExhaustedRestarts(slot) &&
      !isSlotOccupied(draft, slot) &&
      draft.mayFillSlot(number)
    ) {
      if (created++ === MAX_NEW_TASKS_PER_PLAN) return draft.scheduleReplan(draft.context.now);
      addTask(draft, {
        slot: number,
        desiredState: "running",
        by: slot[0]?.reason?.by ?? "scale",
        message:
          slot[0] === undefined ? explain("slot-empty") : explain("follows", { task: slot[0].id }),
      });
    }
    if (isOrdered && !isUp(draft, slot)) return;
  }
}

/**
 * Stops the tasks in these slots, starting with the highest slot. For an ordered service, a slot is
 * stopped only after all higher slots have stopped. Finished tasks are skipped unless
 * `reason.remove` is set.
 */
export function stopTasksInSlots(
  draft: ServiceDraft,
  slots: readonly (readonly [SlotKey, SlotTaskList])[],
  reason: StopReason,
): void {
  const isOrdered = draft.view.identity === "ordered";
  for (const [key, slot] of slots.toSorted(([a], [b]) => Number(b) - Number(a) || 0)) {
    for (const task of slot)
      if (reason.remove === true || isTaskLive(task)) draft.stop(task, reason);
    if (isOrdered && typeof key === "number" && isSlotOccupied(draft, slot)) return;
  }
}
