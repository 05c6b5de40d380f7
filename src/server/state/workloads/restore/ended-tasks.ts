// Ends the tasks of a backup that must not run again.
import type { TaskRow } from "../../../../model/workload/index.ts";
import { REPLAY_RULES } from "../../replay-rules.ts";
import { putRow, type Restore } from "../../restore/context.ts";

/**
 * Deletes a restored task, so that the planner refills its slot. During a rollout, the task is
 * marked as shut down instead, because it is the only record of the revision that its replica
 * belongs to.
 */
export function discardTask(restore: Restore, task: TaskRow): void {
  const { objects } = restore.restored;
  const state = objects.rows.services.get(task.serviceId)?.updateStatus?.state ?? "completed";
  const isRollingOut = state !== "completed" && state !== "rollback_completed";
  if (
    restore.logVersion >= REPLAY_RULES.restoreKeepsRevisions &&
    isRollingOut &&
    task.holdsSlot !== false
  )
    putRow(restore, "tasks", { ...task, status: buildShutdownStatus(restore, task) });
  else objects.remove("tasks", task.id);
}

export function buildShutdownStatus(
  { current, timeMs }: Restore,
  { id, status }: TaskRow,
): TaskRow["status"] {
  const latest = current.objects.rows.tasks.get(id)?.status;
  if (latest?.state === "shutdown") return latest;
  return {
    state: "shutdown",
    at: timeMs ?? status.at,
    message: "shutdown",
    error: "",
    containerId: status.containerId,
    pid: 0,
    exitCode: undefined,
    ports: [],
  };
}
