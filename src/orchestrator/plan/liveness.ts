import type { NodeRow, TaskRow } from "../../model/index.ts";
import { UNSTARTED_STOP_WAIT_MS } from "./limits.ts";
import { isPlaced } from "./node-loads.ts";
import { hasEnded, isWanted, rank } from "./states.ts";

const STARTING = rank("starting");

/** Reports whether the node has, at any time, reported an attempt to start the task. */
export function hasStarted({ status }: TaskRow): boolean {
  if (status.startedAt !== undefined) return true;
  if (status.state === "shutdown") return status.containerId !== "" || status.pid !== 0;
  return status.state !== "rejected" && rank(status.state) >= STARTING;
}

/**
 * Returns the time until which a task must be assumed to run, in milliseconds since 1970: 0 if it
 * cannot be running, and infinity until its node reports that it has ended.
 *
 * A ready node reports a start promptly. A task that it has not started some time after the task
 * was told to stop will therefore never start, even if a broken engine prevents its cleanup.
 */
export function mayRunUntil(task: TaskRow, node: NodeRow | undefined): number {
  if (!isPlaced(task) || hasEnded(task)) return 0;
  const isAbandoned = !isWanted(task) && !hasStarted(task) && node?.status.state === "ready";
  return isAbandoned ? (task.reason?.at ?? 0) + UNSTARTED_STOP_WAIT_MS : Number.POSITIVE_INFINITY;
}
