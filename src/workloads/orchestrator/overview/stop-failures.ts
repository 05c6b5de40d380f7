import {
  type ClusterProblem,
  type Explanation,
  readError,
  toProblemText,
} from "../../../model/index.ts";
import { getNodeName, isTaskNodeUnreachable, type TaskRow } from "../../../model/workload/index.ts";
import type { WorkloadStateView } from "../../../server/state/index.ts";

/** Returns the error with which a task's node keeps failing to stop it, if there is one. */
export function findStopFailure({ status }: TaskRow): Explanation | undefined {
  const error = readError(status);
  return error?.Code === "stop-failing" ? error : undefined;
}

/** Returns a problem for each removed service whose tasks cannot be stopped. Yields per task. */
export function* listStuckRemovals(view: WorkloadStateView): Generator<void, ClusterProblem[]> {
  const problems = new Map<string, ClusterProblem>();
  for (const [TaskID, task] of view.tasks.entries()) {
    yield;
    const reason = task.desiredState === "remove" && findStopFailure(task);
    if (!reason || view.services.get(task.serviceId) !== undefined) continue;
    const node = view.nodes.get(task.nodeId);
    if (isTaskNodeUnreachable(task, node)) continue;
    const Service = task.serviceName;
    const Count = (problems.get(Service)?.Count ?? 0) + 1;
    const details = { Service, Node: getNodeName(node), TaskID, Count, ...toProblemText(reason) };
    problems.set(Service, { Code: "stop-stuck", Severity: "warning", ...details });
  }
  return [...problems.values()];
}
