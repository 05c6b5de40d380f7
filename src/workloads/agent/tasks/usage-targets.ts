import {
  getTaskView,
  isProcessImage,
  type TaskRow,
  type TaskStatus,
} from "../../../model/workload/index.ts";
import type { TaskUsageTargets, UsageTarget } from "../usage/index.ts";
import { getProcessId } from "./process/record.ts";
import type { TaskManager } from "./tasks.ts";

/**
 * Lists the live tasks and their running containers. `processDirectory` is the parent directory of
 * the process tasks' state directories.
 */
export function listTasksToSample(
  tasks: TaskManager,
  processDirectory: string,
): readonly TaskUsageTargets[] {
  return tasks.listLive().map(({ work: { task }, status }) => ({
    task,
    targets: listUsageTargets(task, status, processDirectory),
  }));
}

function listUsageTargets(
  task: TaskRow,
  status: TaskStatus,
  processDirectory: string,
): readonly UsageTarget[] {
  const isProcess = isProcessImage(getTaskView(task.spec).main.Image ?? "");
  const toTarget = (id: string, run?: { name: string; number: number }): UsageTarget => {
    const name = run?.name ?? "";
    if (isProcess)
      return {
        kind: "process",
        name,
        directory: `${processDirectory}/${getProcessId({ task, run })}`,
      };
    return { kind: "container", name, id, pid: id === status.containerId ? status.pid : 0 };
  };
  if (status.containers === undefined)
    return status.state === "running" ? [toTarget(status.containerId)] : [];
  return status.containers
    .filter(({ state }) => state === "running")
    .map(({ containerId, name, restarts }) => toTarget(containerId, { name, number: restarts }));
}
