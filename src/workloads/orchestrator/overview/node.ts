import {
  type ClusterProblem,
  explain,
  getProblemId,
  readMessage,
  readReason,
  suggestAgentStart,
  toProblemText,
} from "../../../model/index.ts";
import { getNodeName, type NodeCondition, type NodeRow } from "../../../model/workload/index.ts";
import type { WorkloadStateView } from "../../../server/state/index.ts";
import { formatNodeRemoval, getNodeStatusCode, hasLeftCluster } from "../plan/index.ts";

const MAX_LISTED_NODES = 5;

/** Lists the names of the first few nodes, for a sentence. */
export function formatNodeNames({ nodes }: WorkloadStateView, ids: readonly string[]): string {
  const names = [...new Set(ids)].map((id) => getNodeName(nodes.get(id))).sort();
  const omitted = names.length - MAX_LISTED_NODES;
  return names.slice(0, MAX_LISTED_NODES).join(", ") + (omitted > 0 ? ` (+${omitted})` : "");
}

export function getNodeCondition(node: NodeRow): NodeCondition {
  const { status, spec, description } = node;
  if (status.state === "down") return "down";
  if (getNodeStatusCode(status) === "stopped") return "restarting";
  if (hasLostEngine(node) || description?.DiskPressure !== undefined) return "degraded";
  if (isDraining(node)) return "draining";
  return spec.Availability === "pause" ? "paused" : "ready";
}

export function isDraining({ status, spec }: NodeRow): boolean {
  return status.code === "leaving" || spec.Availability === "drain";
}

/** A node that never had a Docker Engine also reports an outage, but has no engine version. */
function hasLostEngine({ description }: NodeRow): boolean {
  return description?.EngineOutage === "lost" && description.Engine.EngineVersion !== "";
}

/** A stopped node that is down is only a warning if `mayBeRestarting`. */
export function listNodeProblems(
  node: NodeRow,
  mayBeRestarting = false,
  namesakes: readonly NodeRow[] = [],
): readonly ClusterProblem[] {
  const { status, description, updatedAt } = node;
  const Node = getNodeName(node);
  const subject = { Service: "", Node, Message: "", Count: 1, Severity: "critical" } as const;
  const condition = getNodeCondition(node);
  if (condition === "restarting" || hasLeftCluster(node)) return [];
  if (condition === "down") {
    const command = formatNodeRemoval(node, namesakes);
    const isReplaced = namesakes.some((other) => other.status.state !== "down");
    const Remedies = isReplaced
      ? [explain("fix-node-replaced", { command })]
      : [suggestAgentStart(Node), explain("fix-node-down", { node: Node, command })];
    const cause = status.wasStopped ? explain("agent-stopped") : readMessage(status);
    const text = toProblemText(isReplaced ? explain("node-replaced") : cause);
    const Severity = status.wasStopped && mayBeRestarting ? "warning" : "critical";
    return [{ ...subject, Code: "node-down", Severity, ...text, Since: updatedAt, Remedies }];
  }
  const problems: ClusterProblem[] = [];
  if (description?.DiskPressure !== undefined) {
    const reason = explain("disk-pressure", { text: description.DiskPressure });
    problems.push({ ...subject, Code: "disk-pressure", ...toProblemText(reason) });
  }
  if (hasLostEngine(node)) {
    const missing = description?.MissingCapabilities?.containers;
    const reason = missing && readReason(missing.reason, missing.reasonCode);
    problems.push({ ...subject, Code: "engine-down", ...toProblemText(reason) });
  }
  return problems;
}

/** Returns the progress of a node's drain. `taskCount` counts its tasks that have not ended. */
export function listDrainProblems(node: NodeRow, taskCount: number): readonly ClusterProblem[] {
  if (!isDraining(node) || ["down", "restarting"].includes(getNodeCondition(node))) return [];
  const Node = getNodeName(node);
  const command = `kvorum node update --availability active ${node.description?.Hostname || node.id}`;
  const isLeaving = node.status.code === "leaving";
  const Remedies = isLeaving ? [] : [explain("fix-node-drained", { node: Node, command })];
  const Code = taskCount === 0 ? "node-drained" : "node-draining";
  const reason = taskCount === 0 ? explain("node-empty") : explain("node-tasks", { n: taskCount });
  return [
    { Code, Severity: "warning", Service: "", Node, Count: 1, ...toProblemText(reason), Remedies },
  ];
}

/** Returns the ID of the problem that keeps a node from running tasks, if it has one. */
export function findOutageId(node: NodeRow): string | undefined {
  const outage = listNodeProblems(node).find(
    ({ Code }) => Code === "node-down" || Code === "engine-down",
  );
  return outage && getProblemId(outage);
}

export function isEngineOutageId(id: string | undefined): boolean {
  return id?.endsWith("/engine-down") === true;
}

const restartingByTable = new WeakMap<object, boolean>();

/** Reports whether any node is restarting. Reads the nodes once for each version of the table. */
export function hasRestartingNode({ nodes }: WorkloadStateView): boolean {
  const isRestarting =
    restartingByTable.get(nodes.root) ??
    [...nodes.entries()].some(([, node]) => getNodeCondition(node) === "restarting");
  restartingByTable.set(nodes.root, isRestarting);
  return isRestarting;
}
