import type {
  ClusterProblem,
  OverviewNode,
  OverviewResources,
  OverviewTaskGroup,
  Rollout,
} from "../../model/index.ts";
import { isTaskReady, type NodeRow, type TaskRow } from "../../model/workload/index.ts";
import type { WorkloadSummary } from "../../server/index.ts";
import type { WorkloadStateView } from "../../server/state/index.ts";
import { hasLeftCluster, isTaskScheduled, isTaskTerminal } from "../plan/index.ts";
import { summarizeBackups } from "./backups.ts";
import { listCertificateProblems } from "./certificates.ts";
import { listKubernetesProblems } from "./kubernetes.ts";
import { listRouteProblems } from "./routes.ts";
import { getRollout, listServiceProblems } from "./service.ts";
import { getNodeName, getServiceState } from "./service-state.ts";

/** Summarizes all services and nodes. Yields after each one, since there may be many. */
export function* summarizeWorkloads(
  view: WorkloadStateView,
  now: number,
): Generator<void, WorkloadSummary> {
  const problems = [
    ...(yield* listKubernetesProblems(view)),
    ...(yield* listRouteProblems(view)),
    ...(yield* listCertificateProblems(view, now)),
  ];
  const rollouts: Rollout[] = [];
  const tasksByNode = new Map<string, TaskRow[]>();
  let runningTasks = 0;
  for (const [, service] of view.services.entries()) {
    const state = getServiceState(view, service, now);
    problems.push(...listServiceProblems(state));
    const rollout = getRollout(state);
    if (rollout !== undefined) rollouts.push(rollout);
    runningTasks += state.running.length;
    for (const task of state.tasks) {
      if (!isTaskScheduled(task) || isTaskTerminal(task)) continue;
      const tasks = tasksByNode.get(task.nodeId) ?? [];
      tasks.push(task);
      tasksByNode.set(task.nodeId, tasks);
    }
    yield;
  }
  const nodes: OverviewNode[] = [];
  for (const [id, row] of view.nodes.entries()) {
    // A node that has left is not a failure. Its row stays until a user removes it.
    if (hasLeftCluster(row)) continue;
    const node = summarizeNode(row, tasksByNode.get(id) ?? []);
    nodes.push(node);
    problems.push(...listNodeProblems(row, node));
    yield;
  }
  const { backups, problems: missed } = yield* summarizeBackups(view, now);
  problems.push(...missed);
  return { problems, rollouts, nodes, backups, services: view.services.size, runningTasks };
}

function summarizeNode(row: NodeRow, tasks: readonly TaskRow[]): OverviewNode {
  const Status = getNodeStatus(row);
  const groups = new Map<string, OverviewTaskGroup>();
  for (const task of tasks) {
    const group = groups.get(task.serviceName);
    groups.set(task.serviceName, {
      Service: task.serviceName,
      Count: (group?.Count ?? 0) + 1,
      Ready: (group?.Ready ?? 0) + (Status !== "down" && isTaskReady(task) ? 1 : 0),
      ...sumResources([group, task.spec.Resources?.Reservations]),
    });
  }
  const Tasks = [...groups.values()].sort(
    (a, b) =>
      b.MemoryBytes - a.MemoryBytes || b.Count - a.Count || (a.Service < b.Service ? -1 : 1),
  );
  return {
    Name: getNodeName(row),
    ID: row.id,
    Server: (row.observedRole ?? row.spec.Role) === "manager",
    Status,
    Capacity: sumResources([row.description?.Resources]),
    Reserved: sumResources(Tasks),
    TaskCount: tasks.length,
    Tasks,
  };
}

function sumResources(all: readonly (Partial<OverviewResources> | undefined)[]): OverviewResources {
  return {
    NanoCPUs: all.reduce((sum, each) => sum + (each?.NanoCPUs ?? 0), 0),
    MemoryBytes: all.reduce((sum, each) => sum + (each?.MemoryBytes ?? 0), 0),
  };
}

function getNodeStatus({ status, spec }: NodeRow): OverviewNode["Status"] {
  if (status.state === "down") return "down";
  if (status.code === "leaving") return "draining";
  return ({ active: "ready", drain: "draining", pause: "paused" } as const)[spec.Availability];
}

function listNodeProblems({ status, description }: NodeRow, node: OverviewNode): ClusterProblem[] {
  const subject = { Service: "", Node: node.Name, Message: "", Count: 1 };
  if (node.Status === "down")
    return [{ ...subject, Code: "node-down", Severity: "critical", Message: status.message }];
  const problems: ClusterProblem[] = [];
  if (node.Status === "draining")
    problems.push({ ...subject, Code: "node-draining", Severity: "warning" });
  if (description?.DiskPressure !== undefined) {
    const Message = `The node gets no new tasks: ${description.DiskPressure}`;
    problems.push({ ...subject, Code: "disk-pressure", Severity: "critical", Message });
  }
  // A node that never had a Docker Engine also reports an outage. Skip such nodes, which have an
  // empty engine version.
  if (description?.EngineOutage === "lost" && description.Engine.EngineVersion !== "") {
    const Message = description.MissingCapabilities?.containers?.reason ?? "";
    problems.push({ ...subject, Code: "engine-down", Severity: "critical", Message });
  }
  return problems;
}
