import {
  forEachRow,
  getCountStatus,
  limitWait,
  readConditions,
  toJsonValue,
  type UiListHandler,
  type UiListRow,
} from "../../../../api/consul/lists/row.ts";
import {
  parseReadOptions,
  readFromBackend,
  readListFromBackend,
} from "../../../../api/consul/reads.ts";
import type { HttpApiRequest } from "../../../../api/consul/request.ts";
import type { RouteContext } from "../../../../api/consul/route.ts";
import {
  type Explanation,
  explain,
  quote,
  type ReadMeta,
  readError,
  readMessage,
} from "../../../../model/index.ts";
import {
  CONDITION_STATUSES,
  getNodeName,
  getTaskCondition,
  isTaskNodeUnreachable,
  isTaskServing,
  type NodeRow,
  type ServiceCondition,
  type ServiceRow,
  type TaskRow,
} from "../../../../model/workload/index.ts";

/** Lists orchestrator services with their number of running tasks. */
export const listDeploymentRows: UiListHandler = async (call, context, add) => {
  const running = new Map<string, number>();
  const meta = await forEachTask(call, context, (task, node) => {
    const isUp = isTaskServing(task) && !isTaskNodeUnreachable(task, node);
    if (isUp) running.set(task.serviceId, (running.get(task.serviceId) ?? 0) + 1);
  });
  const conditions = (await readConditions(call, context)).services;
  const options = { ...parseReadOptions(call, context), minIndex: 0 };
  const services = await readListFromBackend(call, context, "Swarm.Services", { options });
  await forEachRow(context, services, (row) =>
    add(deploymentRow(row, running.get(row.id) ?? 0, conditions.get(row.spec.Name))),
  );
  return meta;
};

/** Calls `visit` for each task and its node. A blocking query waits for tasks to change. */
async function forEachTask(
  call: HttpApiRequest,
  context: RouteContext,
  visit: (task: TaskRow, node: NodeRow | undefined) => void,
): Promise<ReadMeta> {
  const options = limitWait(parseReadOptions(call, context));
  const tasks = await readListFromBackend(call, context, "Swarm.Tasks", { options });
  using _ = tasks.more;
  const nodes = await readFromBackend(call, context, "Swarm.Nodes", {
    options: { ...options, minIndex: 0 },
  });
  const nodesById = new Map(nodes.value.map((node) => [node.id, node]));
  await forEachRow(context, tasks, (task) => visit(task, nodesById.get(task.nodeId)));
  return tasks.meta;
}

function deploymentRow(
  { spec, updateStatus }: ServiceRow,
  running: number,
  condition: ServiceCondition | undefined,
): UiListRow {
  const { Mode, TaskTemplate, Name, Labels } = spec;
  const wanted = "Replicated" in Mode ? (Mode.Replicated?.Replicas ?? 1) : undefined;
  const status = condition ? CONDITION_STATUSES[condition] : getCountStatus(running, wanted);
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
      ...(condition && { Condition: condition }),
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
  const nodeName = call.query.get("node");
  return forEachTask(call, context, (task, node) => {
    if (nodeName !== "" && getNodeName(node) !== nodeName) return;
    if (under === "" || task.serviceName === under) add(taskRow(task, node));
  });
};

function taskRow(task: TaskRow, nodeRow: NodeRow | undefined): UiListRow {
  const { id, serviceName, slot, status, desiredState, reason } = task;
  const node = getNodeName(nodeRow);
  const condition = getTaskCondition(task, isTaskNodeUnreachable(task, nodeRow));
  const name = slot === 0 ? `${serviceName}.${node || id}` : `${serviceName}.${slot}`;
  const readReason = (): Explanation =>
    readError(status) ??
    (condition === "unreachable" ? explain("node-unreachable") : undefined) ??
    (reason?.kind === "pending" ? readMessage(reason) : undefined) ??
    quote("");
  const shown = CONDITION_STATUSES[condition];
  return {
    // Padded so that slots sort numerically.
    order: `${serviceName}.${String(slot).padStart(6, "0")}`,
    status: shown,
    search: () => `${name}\n${node}\n${status.state}\n${condition}\n${readReason().Text}`,
    toJson: () => ({
      ID: id,
      Name: name,
      Service: serviceName,
      Status: shown,
      Condition: condition,
      State: status.state,
      Desired: desiredState,
      Node: node,
      Reason: readReason().Text,
      Explanation: toJsonValue(readReason()),
    }),
  };
}
