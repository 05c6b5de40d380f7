import { encodeMessage, explain } from "../../../model/index.ts";
import type { PlanStep, TaskRow } from "../../../model/workload/index.ts";
import type { PlanContext } from "./draft.ts";
import type { PlanState } from "./plan-state.ts";
import { getTaskStateRank, isTaskTerminal } from "./states.ts";
import { buildTaskDeletion, buildTaskUpdate } from "./steps.ts";

/** Stops the tasks of a removed service and deletes those that have ended. */
export function planServiceRemoval(
  tasks: readonly TaskRow[],
  planState: PlanState,
  { now, index }: Pick<PlanContext, "now" | "index">,
): PlanStep {
  return tasks.flatMap((task): PlanStep => {
    if (
      isTaskTerminal(task) ||
      getTaskStateRank(task.status.state) < getTaskStateRank("assigned") ||
      planState.nodeLoads.host(task.nodeId) === undefined
    ) {
      planState.putTask(task.id, undefined);
      return [[buildTaskDeletion(task)]];
    }
    if (task.desiredState === "remove") return [];
    const stopped: TaskRow = {
      ...task,
      desiredState: "remove",
      reason: {
        kind: "stopped",
        at: now,
        index,
        by: "remove",
        ...encodeMessage(explain("service-removed")),
      },
    };
    planState.putTask(task.id, stopped);
    return [[buildTaskUpdate(task, stopped)]];
  });
}
