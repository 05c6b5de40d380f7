import {
  isTaskNodeUnreachable,
  type NodeRow,
  type ServiceRow,
  type TaskRow,
} from "../../../model/index.ts";
import { parseReadOptions, readFromBackend } from "../reads.ts";
import type { UiListHandler, UiListRow, UiRowHealthStatus } from "./row.ts";

const TERMINAL_STATES: ReadonlySet<string> = new Set([
  "complete",
  "shutdown",
  "failed",
  "rejected",
  "remove",
  "orphaned",
]);

/** Lists orchestrator services with their number of running tasks. */
export const listDeploymentRows: UiListHandler = async (call, context) => {
  const options = parseReadOptions(call, context);
  const listTaskRows = await readFromBackend(call, context, "Swarm.Tasks", { options });
  const services = await readFromBackend(call, context, "Swarm.Services", {
    options: { ...options, minIndex: 0 },
  });
  const running = new Map<string, number>();
  const nodes = await readFromBackend(call, context, "Swarm.Nodes", {
    options: { ...options, minIndex: 0 },
  });
  const nodesById = new Map(nodes.value.map((node) => [node.id, node]));
  for (const task of listTaskRows.value) {
    const isUp =
      task.status.state === "running" &&
      task.desiredState === "running" &&
      !isTaskNodeUnreachable(task, nodesById.get(task.nodeId));
    if (isUp) running.set(task.serviceId, (running.get(task.serviceId) ?? 0) + 1);
  }
  return {
    rows: services.value.map((service) => deploymentRow(service, running.get(service.id) ?? 0)),
    meta: listTaskRows.meta,
  };
};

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
export const listTaskRows: UiListHandler = async (call, context) => {
  const options = parseReadOptions(call, context);
  const { value, meta } = await readFromBackend(call, context, "Swarm.Tasks", { options });
  const nodes = await readFromBackend(call, context, "Swarm.Nodes", {
    options: { ...options, minIndex: 0 },
  });
  const nodesById = new Map(nodes.value.map((node) => [node.id, node]));
  const under = call.query.get("under");
  return {
    rows: value
      .filter(({ serviceName }) => under === "" || serviceName === under)
      .map((task) => taskRow(task, nodesById.get(task.nodeId))),
    meta,
  };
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
