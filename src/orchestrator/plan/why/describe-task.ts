import {
  type Explanation,
  explain,
  joinExplanations,
  recognizeExplanation,
  type SentenceCode,
} from "../../../model/index.ts";
import {
  DELIVERY_PROGRESS_PREFIX,
  isTaskEngineUnreachable,
  isTaskServing,
  type NodeRow,
  type TaskDecisionSource,
  type TaskRow,
  type TaskState,
} from "../../../model/workload/index.ts";
import { needsScheduling } from "../placement/place.ts";
import { isTaskTerminal, shouldTaskRun } from "../states.ts";
import { describeContainers } from "./containers.ts";

/**
 * Describes a task's state and the reason for it. `row` is its node, or `undefined` if it has none
 * or the node was removed. `nodes` is the cluster size.
 */
export function describeTask(task: TaskRow, row: NodeRow | undefined, nodes: number): Explanation {
  const node = row?.description?.Hostname || task.nodeId;
  if (isTaskTerminal(task)) return describeEnded(task, row && node);
  if (!shouldTaskRun(task))
    return joinExplanations([describeStopping(task, row, node), describeDecision(task)]);
  if (needsScheduling(task)) {
    const { error } = task.status;
    const reason = error === "" ? explain("task-unscheduled") : recognizeExplanation(error);
    return joinExplanations([explain("task-pending", { reason }), describeDecision(task)]);
  }
  if (row === undefined) return explain("task-node-left", { node });
  if (row.status.state === "down") return explain("task-node-down", { node });
  if (isTaskEngineUnreachable(task, row)) return explain("task-no-engine", { node });
  return joinExplanations([
    describeProgress(task, node),
    ...describeContainers(task),
    describeDecision(task),
    nodes !== 1 && describeCandidates(task),
  ]);
}

function describeStopping(task: TaskRow, row: NodeRow | undefined, node: string): Explanation {
  if (task.nodeId === "") return explain("task-cancelled");
  if (row === undefined) return explain("task-node-removed", { node });
  if (row.status.state === "down") return explain("task-stop-unreachable", { node });
  return explain(isTaskEngineUnreachable(task, row) ? "task-stop-no-engine" : "task-stopping", {
    node,
  });
}

function describeProgress({ status, desiredState, notBefore }: TaskRow, node: string): Explanation {
  if (status.state === "running")
    return explain(isTaskServing({ status }) ? "task-running" : "task-unready", { node });
  if (status.state === "ready" && desiredState === "ready")
    return explain(notBefore === undefined ? "task-awaits-previous" : "task-awaits-delay", {
      node,
    });
  if (status.state === "assigned") return explain("task-assigned", { node });
  if (status.cause === "unhealthy")
    return explain("task-unhealthy", { node, reason: recognizeExplanation(status.error) });
  const step = status.message.startsWith(DELIVERY_PROGRESS_PREFIX) ? status.message : status.state;
  return explain("task-starting", { node, reason: recognizeExplanation(status.error || step) });
}

const OUTCOMES: Readonly<Partial<Record<TaskState, SentenceCode>>> = {
  complete: "task-completed",
  failed: "task-failed",
  rejected: "task-rejected",
  orphaned: "task-orphaned",
};

/** `node` is the name of the task's node, or `undefined` if it has none or it was removed. */
function describeEnded(task: TaskRow, node: string | undefined): Explanation {
  const { state, error, exitCode: code = 0 } = task.status;
  const outcome = OUTCOMES[state];
  let what = explain(outcome ?? "task-stopped");
  if (node !== undefined) what = explain("on-node", { what, node });
  else if (task.nodeId !== "") what = explain("on-removed-node", { what });
  if (outcome === undefined)
    return joinExplanations([what, task.reason?.kind === "stopped" && describeDecision(task)]);
  if (code !== 0 && !error.includes(`(${code})`)) what = explain("with-exit-code", { what, code });
  if (error !== "") what = explain("because", { what, reason: recognizeExplanation(error) });
  return joinExplanations([what, task.reason?.by === "policy" && explain("no-restart")]);
}

/** The causes of a stop. They precede the planner's message, unless that states the cause. */
const CAUSES: Readonly<Partial<Record<TaskDecisionSource, SentenceCode>>> = {
  update: "stopped-by-update",
  rollback: "stopped-by-rollback",
  "node-down": "stopped-by-node-down",
  drain: "stopped-by-drain",
  constraint: "stopped-by-constraint",
  resources: "stopped-by-resources",
  rebalance: "stopped-by-rebalance",
};

function describeDecision({ reason: decision }: TaskRow): Explanation | undefined {
  if (decision === undefined || decision.message === "") return undefined;
  const reason = recognizeExplanation(decision.message);
  const cause = decision.kind === "stopped" ? CAUSES[decision.by] : undefined;
  const isCauseStated = (reason.Parts?.[0] ?? reason).Code.startsWith("assigned-node-");
  if (cause === undefined || isCauseStated) return reason;
  return explain("comma", { what: explain(cause), reason });
}

function describeCandidates({ reason }: TaskRow): Explanation | undefined {
  if (reason?.kind !== "placed" || reason.candidates === undefined) return undefined;
  const n = reason.candidates;
  return n === 1 ? explain("only-candidate") : explain("candidates", { n });
}
