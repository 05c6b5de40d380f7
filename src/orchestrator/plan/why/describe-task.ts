import {
  DELIVERY_PROGRESS_PREFIX,
  isTaskEngineUnreachable,
  type NodeRow,
  type TaskDecisionSource,
  type TaskRow,
} from "../../../model/workload/index.ts";
import { needsScheduling } from "../place.ts";
import { isTaskTerminal, shouldTaskRun } from "../states.ts";
import { describeContainers } from "./containers.ts";

/**
 * Describes a task's state and the reason for it. `node` is its node, or `undefined` if it has none
 * or the node was removed. `nodes` is the cluster size.
 */
export function describeTask(task: TaskRow, node: NodeRow | undefined, nodes: number): string {
  const name = node?.description?.Hostname || task.nodeId;
  const isRemoved = node === undefined && task.nodeId !== "";
  if (isTaskTerminal(task)) return describeEnded(task, isRemoved ? "a removed node" : name);
  if (!shouldTaskRun(task)) {
    if (task.nodeId === "") return `Was cancelled before it was scheduled${formatReason(task)}`;
    if (node === undefined) return `Was on node ${name}, which was removed${formatReason(task)}`;
    if (node.status.state === "down")
      return `Is waiting to stop on ${name}, which cannot be reached${formatReason(task)}`;
    if (isTaskEngineUnreachable(task, node))
      return `Is waiting to stop on ${name}, whose Docker Engine is unavailable${formatReason(task)}`;
    return `Is stopping on ${name}${formatReason(task)}`;
  }
  if (needsScheduling(task))
    return `Waits for a node: ${task.status.error || "it has not been scheduled yet"}${formatReason(task)}`;
  if (node === undefined) return `Was on node ${name}, which has left the cluster`;
  if (node.status.state === "down") return `Was last seen on ${name}, which is down`;
  if (isTaskEngineUnreachable(task, node))
    return `Was last seen on ${name}, whose Docker Engine is unavailable`;
  const progress = [describeProgress(task, name), ...describeContainers(task)].join("; ");
  return `${progress}${formatReason(task)}${nodes === 1 ? "" : describeCandidates(task)}`;
}

function describeProgress({ status, desiredState, notBefore }: TaskRow, name: string): string {
  if (status.state === "running")
    return `Runs on ${name}${status.ready === false ? ", but is not ready" : ""}`;
  if (status.state === "ready" && desiredState === "ready")
    return notBefore === undefined
      ? `Is ready on ${name} and starts when the task before it has ended`
      : `Is ready on ${name} and starts when the restart delay is over`;
  if (status.state === "assigned") return `Was assigned to ${name}, which has not accepted it yet`;
  if (status.cause === "unhealthy") return `Runs on ${name}, but ${status.error}`;
  const step = status.message.startsWith(DELIVERY_PROGRESS_PREFIX) ? status.message : status.state;
  return `Is being started on ${name} (${status.error || step})`;
}

function describeEnded({ status, reason }: TaskRow, name: string): string {
  const { state, error, exitCode } = status;
  const where = name === "" ? "" : ` on ${name}`;
  const code =
    exitCode === undefined || exitCode === 0 || error.includes(`(${exitCode})`)
      ? ""
      : ` with exit code ${exitCode}`;
  const outcome = {
    complete: "Completed",
    failed: "Failed",
    rejected: "Was rejected",
    orphaned: "Was orphaned",
  }[state as string];
  if (outcome === undefined)
    return `Stopped${where}${reason?.kind === "stopped" ? formatReason({ reason }) : ""}`;
  const last = reason?.by === "policy" ? "; the restart policy allows no other task" : "";
  return `${outcome}${where}${code}${error === "" ? "" : `: ${error}`}${last}`;
}

/**
 * Maps each cause of a task stop to a description. The description is prepended to a stop message
 * that does not already state the cause.
 */
const CAUSES: Readonly<Partial<Record<TaskDecisionSource, string>>> = {
  update: "the service is updated",
  rollback: "the service is rolled back",
  "node-down": "its node is down",
  drain: "its node is drained",
  constraint: "its node no longer meets the constraints",
  resources: "its node no longer has enough resources",
  rebalance: "tasks are being rebalanced",
};

function formatReason({ reason }: Pick<TaskRow, "reason">): string {
  if (reason === undefined || reason.message === "") return "";
  const cause = reason.kind === "stopped" ? CAUSES[reason.by] : undefined;
  return `; ${cause === undefined ? "" : `${cause}, `}${reason.message}`;
}

function describeCandidates({ reason }: TaskRow): string {
  if (reason?.kind !== "placed" || reason.candidates === undefined) return "";
  return reason.candidates === 1
    ? "; no other node was suitable"
    : `; ${reason.candidates} nodes were suitable`;
}
