// Finds the slots that a rollout cannot update because no node can run their next task.
import { isTaskReady, listTaskPorts, type TaskRow } from "../../../../model/workload/index.ts";
import type { ServiceDraft } from "../draft.ts";
import { mayBeRunning } from "../liveness.ts";
import { createPlacementTest } from "../placement/place.ts";
import type { SlotTaskList } from "../service-tasks.ts";
import { shouldTaskRun } from "../states.ts";

/** Reports whether a task is ready, is to keep running, and is on a node that is not lost. */
export function isServing(draft: ServiceDraft, task: TaskRow): boolean {
  return shouldTaskRun(task) && isTaskReady(task) && draft.getFitness(task).kind !== "lost";
}

/** Reports whether a slot occupies room on a node that could pass to its next task. */
export function holdsPlace(draft: ServiceDraft, slot: SlotTaskList): boolean {
  return slot.some(
    (task) =>
      mayBeRunning(task) &&
      draft.getFitness(task).kind === "good" &&
      draft.planState.nodeLoads.host(task.nodeId)?.available === true,
  );
}

/** Returns a test of whether a task of the current revision can expect a node in a slot. */
export function createSlotPlacementTest(draft: ServiceDraft): (slot: SlotTaskList) => boolean {
  const canPlace = createPlacementTest(draft);
  return (slot) => {
    const [task] = slot;
    if (task === undefined || holdsPlace(draft, slot)) return true;
    return canPlace({
      ...task,
      nodeId: task.slot === 0 ? task.nodeId : "",
      spec: draft.view.taskSpec,
      specIndex: draft.service.specIndex,
      ports: listTaskPorts(draft.service),
    });
  };
}

/**
 * Reports whether a rollout created a task in a slot that had a node. The rollout must wait for
 * such a task even if it is pending, because it may have stopped a working task to make room.
 */
export function displacesTask({ reason, fillsEmptySlot }: TaskRow): boolean {
  return (reason?.by === "update" || reason?.by === "rollback") && fillsEmptySlot !== true;
}

/** Reports whether a slot's new task lacks a node for a reason that the rollout did not cause. */
export function isSuccessorStranded(
  draft: ServiceDraft,
  slot: SlotTaskList,
  successor: TaskRow,
): boolean {
  const lacksNode =
    draft.getFitness(successor).kind === "lost" ||
    (successor.status.state === "pending" && !displacesTask(successor));
  if (!lacksNode || holdsPlace(draft, slot)) return false;
  return !slot.some((task) => !draft.isCurrent(task) && isServing(draft, task));
}
