// Assertions about the planner's own decisions. Each one compares a change with the row that it
// replaces, and says nothing about stored rows, which a restore or an earlier release can leave in
// any state.
import { assert } from "../../../lib/util/assert.ts";
import { getTaskView, type NodeRow, type TaskRow } from "../../../model/workload/index.ts";
import { isNodeSchedulable } from "./placement/filters.ts";
import { isTaskScheduled } from "./placement/node-loads.ts";
import type { SlotTaskList } from "./service-tasks.ts";
import { isTaskTerminal, shouldTaskRun } from "./states.ts";

/** Throws `BugError` if the planner must not add `task` to a slot that holds `others`. */
export function assertMayAdd(task: TaskRow, others: SlotTaskList, isJob: boolean): void {
  // Only a replacement joins a wanted task. A job's slot has a task for each run.
  assert(
    isJob || task.reason?.by !== "scale" || !others.some(shouldTaskRun),
    "a new replica gets a slot without a wanted task",
  );
}

/** Throws `BugError` if the planner must not replace `before` with `after`, which is on `node`. */
export function assertMayChange(before: TaskRow, after: TaskRow, node: NodeRow | undefined): void {
  assert(shouldTaskRun(before) || !shouldTaskRun(after), "a stopped task stays stopped");
  assert(before.spec === after.spec, "a task keeps its spec");
  assert(before.nodeId === "" || before.nodeId === after.nodeId, "a task keeps its node");
  if (isTaskScheduled(before))
    assert(before.status === after.status, "only its node changes an assigned task's status");
  else if (isTaskScheduled(after))
    assert(
      node !== undefined && isNodeSchedulable(node, getTaskView(after.spec).placement),
      "a task is assigned to a node that exists and accepts tasks",
    );
}

/** Throws `BugError` if the planner must not delete a task. */
export function assertMayDelete(task: TaskRow): void {
  assert(
    isTaskTerminal(task) || !shouldTaskRun(task),
    "a wanted task is not deleted until it ends",
  );
}
