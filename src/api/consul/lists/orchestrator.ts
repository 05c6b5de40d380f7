import type { ReadMeta } from "../../../model/index.ts";
import {
  isTaskNodeUnreachable,
  type NodeRow,
  type ServiceRow,
  type TaskRow,
} from "../../../model/workload/index.ts";
import { parseReadOptions, readFromBackend, readListFromBackend } from "../reads.ts";
import type { HttpApiRequest } from "../request.ts";
import type { RouteContext } from "../route.ts";
import { forEachRow, type UiListHandler, type UiListRow, type UiRowHealthStatus } from "./row.ts";

const TERMINAL_STATES: ReadonlySet<string> = new Set([
  "complete",
  "shutdown",
  "failed",
  "rejected",
  "remove",
  "orphaned",
]);

/** Lists orchestrator services with their number of running tasks. */
export const listDeploymentRows: UiListHandler = async (call, context, add) => {
  const running = new Map<string, number>();
  const meta = await forEachTask(call, context, (task, node) => {
    const isUp =
      task.status.state === "running" &&
      task.desiredState === "running" &&
      !isTaskNodeUnreachable(task, node);
    if (isUp) running.set(task.serviceId, (running.get(task.serviceId) ?? 0) + 1);
  });
  const options = { ...parseReadOptions(call, context), minIndex: 0 };
  const services = await readListFromBackend(call, context, "Swarm.Services", { options });
  await forEachRow(context, services, (row) => add(deploymentRow(row, running.get(row.id) ?? 0)));
  return meta;
};

/** Calls `visit` for each task and its node. A blocking query waits for tasks to change. */
async function forEachTask(
  call: HttpApiRequest,
  context: RouteContext,
  visit: (task: TaskRow, node: NodeRow | undefined) => void,
): Promise<ReadMeta> {
  const options = parseReadOptions(call, context);
  const tasks = await readListFromBackend(call, context, "Swarm.Tasks", { options });
  using _ = tasks.more;
  const nodes = await readFromBackend(call, context, "Swarm.Nodes", {
    options: { ...options, minIndex: 0 },
  });
  const nodesById = new Map(nodes.value.map((node) => [node.id, node]));
  await forEachRow(context, tasks, (task) => visit(task, nodesById.get(task.nodeId)));
  return tasks.meta;
}

function deploymentRow({ spec, updateStatus }: ServiceRow, running: number): UiListRow {
  const { Mode, TaskTemplate, Name, Labels } = spec;
  // Only replicated services have a desired task count. Other services are healthy if at least one
  // task is running.
  const wanted = "Replicated" in Mode ? (Mode.Replicated?.Replicas ?? 1) : undefined;
  const status: UiRowHealthStatus =
    running >= (wanted ?? 1)
      ? wanted === 0
        ? "none"
        : "passing"
      : running > 0
        ? "warning"
        : "critical";
  const program = [
    TaskTemplate.ContainerSpec?.Image ?? "",
    ...(TaskTemplate.ContainerSpec?.Args ?? []),
  ].join(" ");
  const stack = Labels?.["com.docker.stack.namespace"] ?? "";
  return {
    order: Name,
    status,
    search: () => `${Name}\n${program}\n${stack}`,
    toJson: () => ({
      Name,
      Status: status,
      Program: program.replace(/@sha256:\w+/, ""),
      Stack: stack,
      Mode: Object.keys(Mode)[0] ?? "",
      Running: running,
      Wanted: wanted ?? null,
      Update: updateStatus?.state ?? "",
    }),
  };
}

/** Lists tasks with their node and failure reason. Finished tasks sort last. */
export const listTaskRows: UiListHandler = (call, context, add) => {
  const under = call.query.get("under");
  return forEachTask(call, context, (task, node) => {
    if (under === "" || task.serviceName === under) add(taskRow(task, node));
  });
};

function taskRow(task: TaskRow, nodeRow: NodeRow | undefined): UiListRow {
  const { id, serviceName, slot, status, desiredState, reason } = task;
  const node = nodeRow?.agentName || (nodeRow?.description?.Hostname ?? "");
  const isLost =
    toRowStatus(status.state, desiredState) === "passing" && isTaskNodeUnreachable(task, nodeRow);
  const name = slot === 0 ? `${serviceName}.${node || id}` : `${serviceName}.${slot}`;
  const failureReason =
    status.error ||
    (isLost ? "the node is unreachable" : "") ||
    (reason?.kind === "pending" ? reason.message : "");
  const shown = isLost ? "critical" : toRowStatus(status.state, desiredState);
  return {
    // Padded so that slots sort numerically.
    order: `${serviceName}.${String(slot).padStart(6, "0")}`,
    status: shown,
    search: () => `${name}\n${node}\n${status.state}\n${failureReason}`,
    toJson: () => ({
      ID: id,
      Name: name,
      Service: serviceName,
      Status: shown,
      State: status.state,
      Desired: desiredState,
      Node: node,
      Reason: failureReason,
    }),
  };
}

function toRowStatus(state: string, desired: string): UiRowHealthStatus {
  if (desired === "shutdown" || desired === "remove" || state === "complete") return "none";
  if (state === "running") return "passing";
  return TERMINAL_STATES.has(state) ? "critical" : "warning";
}
