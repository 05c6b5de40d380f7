import { explain } from "../../../model/index.ts";
import type { TaskDecisionSource, TaskRow, TaskState } from "../../../model/workload/index.ts";
import type { ServiceDraft } from "./draft.ts";
import { addTask } from "./new-task.ts";
import { isTaskScheduled } from "./placement/node-loads.ts";
import { needsScheduling } from "./placement/place.ts";
import { getSlotKey } from "./service-tasks.ts";
import { shouldTaskRun } from "./states.ts";
import { isExemptFromUpdate } from "./updates/update-config.ts";

/** Stops a task whose spec version is no longer the service's current version. */
export function stopOutdatedTask(draft: ServiceDraft, task: TaskRow): void {
  const isAlone = draft.slot(getSlotKey(task)).filter(shouldTaskRun).length < 2;
  draft.stop(task, {
    by: getUpdateCause(draft),
    message: explain("wants-version", { version: draft.service.specIndex }),
    // If the store has no room for a successor, the slot returns to its last revision.
    yieldsSlot: !isAlone || !isTaskScheduled(task),
  });
}

/**
 * Stops the pending tasks of a service version that was superseded before any of its tasks started.
 * The dependencies of that version are no longer checked, so its tasks would otherwise start too
 * early.
 */
export function dropSupersededTasks(draft: ServiceDraft): void {
  if (draft.view.dependencies.length === 0) return;
  for (const [, slot] of draft.openSlots()) {
    for (const task of slot.filter(needsScheduling)) {
      if (draft.isCurrent(task) || isExemptFromUpdate(draft.service, task)) continue;
      const hasStarted = (other: TaskRow): boolean =>
        other.specIndex === task.specIndex && isTaskScheduled(other);
      if (!draft.slots().some(([, tasks]) => tasks.some(hasStarted))) stopOutdatedTask(draft, task);
    }
  }
}

/** Adds a task of the current version to the slot of an outdated task. */
export function addUpdatedTask(
  draft: ServiceDraft,
  outdated: TaskRow,
  desiredState: TaskState,
): TaskRow {
  return addTask(draft, {
    slot: outdated.slot,
    nodeId: outdated.slot === 0 ? outdated.nodeId : "",
    desiredState,
    isUpdated: true,
    by: getUpdateCause(draft),
    message: explain("follows-update", { task: outdated.id, version: draft.service.specIndex }),
  });
}

function getUpdateCause({ service }: ServiceDraft): TaskDecisionSource {
  return service.updateStatus?.state === "rollback_started" ? "rollback" : "update";
}
