import { isOnLostEngine, type NodeRow, type TaskReasonBy, type TaskRow } from "../../../model/index.ts";
import { isUnplaced } from "../place.ts";
import { hasEnded, isWanted } from "../states.ts";

/** What became of a task, and why. `node`: the one it is on, `undefined` where it has none or that is gone. `nodes`: how many there are. */
export function sentenceOf(task: TaskRow, node: NodeRow | undefined, nodes: number): string {
  const name = node?.description?.Hostname || task.nodeId;
  if (hasEnded(task)) return ended(task, name);
  if (!isWanted(task)) {
    if (task.nodeId === "") return `Was dropped before it had a node${because(task)}`;
    if (node === undefined || node.status.state === "down") return `Is to stop on ${name}, which cannot be reached${because(task)}`;
    if (isOnLostEngine(task, node)) return `Is to stop on ${name}, whose Docker Engine is unavailable${because(task)}`;
    return `Is stopping on ${name}${because(task)}`;
  }
  if (isUnplaced(task)) return `Waits for a node: ${task.status.error || "the next plan places it"}${because(task)}`;
  if (node === undefined) return `Was on node ${name}, which has left the cluster`;
  if (node.status.state === "down") return `Was last seen on ${name}, which is down`;
  if (isOnLostEngine(task, node)) return `Was last seen on ${name}, whose Docker Engine is unavailable`;
  return `${progressOf(task, name)}${because(task)}${nodes === 1 ? "" : choiceOf(task)}`;
}

function progressOf({ status, desiredState, notBefore }: TaskRow, name: string): string {
  if (status.state === "running") return `Runs on ${name}`;
  if (status.state === "ready" && desiredState === "ready")
    return notBefore === undefined
      ? `Is ready on ${name} and starts when the task before it has ended`
      : `Is ready on ${name} and starts when the restart delay is over`;
  if (status.state === "assigned") return `Was given to ${name}, which has not taken it up yet`;
  return `Is being started on ${name} (${status.state})`;
}

function ended({ status, reason }: TaskRow, name: string): string {
  const { state, error, exitCode } = status;
  const where = name === "" ? "" : ` on ${name}`;
  const code = exitCode === undefined || exitCode === 0 || error.includes(`(${exitCode})`) ? "" : ` with exit code ${exitCode}`;
  const what = { complete: "Completed", failed: "Failed", rejected: "Was rejected", orphaned: "Was given up" }[state as string];
  if (what === undefined) return `Stopped${where}${reason?.kind === "stopped" ? because({ reason }) : ""}`;
  const last = reason?.by === "policy" ? "; the restart policy allows no other task" : "";
  return `${what}${where}${code}${error === "" ? "" : `: ${error}`}${last}`;
}

/** What is told beside the message, where that does not say it itself. */
const CAUSES: Readonly<Partial<Record<TaskReasonBy, string>>> = {
  update: "the service is updated",
  rollback: "the service is rolled back",
  "node-down": "its node is down",
  drain: "its node is drained",
  constraint: "its node no longer meets the constraints",
  resources: "its node has become too small",
  rebalance: "tasks are moved to where there is more room",
};

function because({ reason }: Pick<TaskRow, "reason">): string {
  if (reason === undefined || reason.message === "") return "";
  const cause = reason.kind === "stopped" ? CAUSES[reason.by] : undefined;
  return `; ${cause === undefined ? "" : `${cause}, `}${reason.message}`;
}

function choiceOf({ reason }: TaskRow): string {
  if (reason?.kind !== "placed" || reason.candidates === undefined) return "";
  return reason.candidates === 1 ? "; no other node was suitable" : `; ${reason.candidates} nodes were suitable`;
}
