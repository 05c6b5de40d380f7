import {
  isEndedState,
  isTaskExitConfirmed,
  type NodeRow,
  type TaskRow,
} from "../workload/index.ts";

export const TASK_TOKEN_PREFIX = "kvorum-task.";

interface ClusterView {
  readonly tasks: { get(id: string): TaskRow | undefined };
  readonly nodes: { get(id: string): NodeRow | undefined };
}

export function isTaskToken(token: string): boolean {
  return token.startsWith(TASK_TOKEN_PREFIX);
}

/** Returns the task that a token names, without checking its signature. */
export function getTokenTaskId(token: string): string {
  return token.slice(TASK_TOKEN_PREFIX.length).split(".", 1)[0] ?? "";
}

/** Returns a task, or `undefined` if its token has ended. */
export function findTaskWithToken(view: ClusterView, taskId: string): TaskRow | undefined {
  const task = view.tasks.get(taskId);
  if (task === undefined || isEndedState(task.status.state)) return undefined;
  // A stopping task can still release its locks, but a lost node never reports that it has stopped.
  const isWanted = task.desiredState === "running" || task.desiredState === "complete";
  const isNodeLost = (view.nodes.get(task.nodeId)?.status.state ?? "down") === "down";
  return isWanted || !isNodeLost ? task : undefined;
}

/** How a task has ended. After an `unconfirmed` end, its program may still be running. */
export type TaskEnd = "exited" | "unconfirmed";

/** Returns how a task has ended, or `undefined` if it has not. */
export function findTaskEnd({ tasks }: ClusterView, taskId: string): TaskEnd | undefined {
  const task = tasks.get(taskId);
  if (task === undefined) return "unconfirmed";
  if (!isEndedState(task.status.state)) return undefined;
  return isTaskExitConfirmed(task) ? "exited" : "unconfirmed";
}
