import {
  type Explanation,
  explain,
  findPart,
  getTraits,
  joinExplanations,
  readError,
  readMessage,
} from "../../../../model/index.ts";
import {
  isTaskEngineUnreachable,
  isTaskServing,
  type NodeRow,
  type TaskDecisionSource,
  type TaskRow,
  type TaskState,
} from "../../../../model/workload/index.ts";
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
    const reason = readError(task.status) ?? explain("task-unscheduled");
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

function describeProgress(task: TaskRow, node: string): Explanation {
  const { status, desiredState, notBefore } = task;
  if (status.state === "running")
    return explain(isTaskServing(task) ? "task-running" : "task-unready", { node });
  if (status.state === "ready" && desiredState === "ready")
    return explain(notBefore === undefined ? "task-awaits-previous" : "task-awaits-delay", {
      node,
    });
  if (status.state === "assigned") return explain("task-assigned", { node });
  const reason = readError(status) ?? describeStep(status);
  return explain(status.cause === "unhealthy" ? "task-unhealthy" : "task-starting", {
    node,
    reason,
  });
}

function describeStep(status: TaskRow["status"]): Explanation {
  const { state } = status;
  if (state === "accepted" || state === "ready" || state === "starting")
    return explain(`step-${state}`);
  const message = readMessage(status);
  return message && getTraits(message).isProgress ? message : explain("step-preparing");
}

const OUTCOMES: Readonly<Partial<Record<TaskState, Explanation>>> = {
  complete: explain("task-completed"),
  failed: explain("task-failed"),
  rejected: explain("task-rejected"),
  orphaned: explain("task-orphaned"),
};

/** `node` is the name of the task's node, or `undefined` if it has none or it was removed. */
function describeEnded(task: TaskRow, node: string | undefined): Explanation {
  const { state, exitCode: code = 0 } = task.status;
  const outcome = OUTCOMES[state];
  let what = outcome ?? explain("task-stopped");
  if (node !== undefined) what = explain("on-node", { what, node });
  else if (task.nodeId !== "") what = explain("on-removed-node", { what });
  if (outcome === undefined)
    return joinExplanations([what, task.reason?.kind === "stopped" && describeDecision(task)]);
  const reason = readError(task.status);
  if (code !== 0 && findPart(reason, "non-zero-exit", "non-zero-exit-with") === undefined)
    what = explain("with-exit-code", { what, code });
  if (reason !== undefined) what = explain("because", { what, reason });
  return joinExplanations([what, task.reason?.by === "policy" && explain("no-restart")]);
}

/** The causes of a stop. They precede the planner's message, unless that states the cause. */
const CAUSES: Readonly<Partial<Record<TaskDecisionSource, Explanation>>> = {
  update: explain("stopped-by-update"),
  rollback: explain("stopped-by-rollback"),
  "node-down": explain("stopped-by-node-down"),
  drain: explain("stopped-by-drain"),
  constraint: explain("stopped-by-constraint"),
  resources: explain("stopped-by-resources"),
  rebalance: explain("stopped-by-rebalance"),
};

function describeDecision({ reason: decision }: TaskRow): Explanation | undefined {
  const reason = readMessage(decision);
  if (decision === undefined || reason === undefined) return undefined;
  const cause = decision.kind === "stopped" ? CAUSES[decision.by] : undefined;
  if (cause === undefined || getTraits(reason).statesCause) return reason;
  return explain("comma", { what: cause, reason });
}

function describeCandidates({ reason }: TaskRow): Explanation | undefined {
  if (reason?.kind !== "placed" || reason.candidates === undefined) return undefined;
  const n = reason.candidates;
  return n === 1 ? explain("only-candidate") : explain("candidates", { n });
}
