import { encodeMessage, explain } from "../../model/index.ts";
import type { TaskRow, WorkloadChange } from "../../model/workload/index.ts";
import type { PlanContext } from "./draft.ts";
import type { PlanState } from "./plan-state.ts";
import { getTaskStateRank, isTaskTerminal } from "./states.ts";
import { omitStoreMetadata } from "./store-metadata.ts";

/** Stops the tasks of a removed service and deletes those that have ended. */
export function planServiceRemoval(
  tasks: readonly TaskRow[],
  planState: PlanState,
  { now, index }: Pick<PlanContext, "now" | "index">,
): readonly WorkloadChange[] {
  return tasks.flatMap((task): readonly WorkloadChange[] => {
    if (
      isTaskTerminal(task) ||
      getTaskStateRank(task.status.state) < getTaskStateRank("assigned") ||
      planState.nodeLoads.host(task.nodeId) === undefined
    ) {
      planState.putTask(task.id, undefined);
      return [{ table: "tasks", seen: task.modifyIndex, delete: task.id }];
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
    return [{ table: "tasks", seen: task.modifyIndex, put: omitStoreMetadata(stopped) }];
  });
}
