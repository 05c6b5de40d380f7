import type { TaskRow } from "../../model/index.ts";
import type { Draft } from "./draft.ts";
import { excludedBy } from "./filters.ts";
import { maxLostSuccessionMs } from "./limits.ts";
import { mayRunUntil } from "./liveness.ts";
import { needsOf } from "./needs.ts";
import { linesOf } from "./restart.ts";
import { type Slot, slotOf } from "./service-tasks.ts";
import { hasEnded, isRunning, isWanted, rank } from "./states.ts";

const PREPARED = rank("ready");

/**
 * Passes slots on from older tasks to the newest. One with desired state *running* takes over once it runs; one with *ready* is prepared first, then the older
 * one is stopped, and when that has ended it starts. So nothing is stopped for a task that cannot even be prepared.
 */
export function planSuccession(draft: Draft): void {
  for (const [, slot] of draft.openSlots()) for (const line of linesOf(slot)) succeed(draft, line);
}

function succeed(draft: Draft, line: Slot): void {
  const [candidate, ...older] = line.filter(isWanted);
  if (candidate === undefined || hasEnded(candidate)) return;
  const newest = holdBack(draft, candidate);
  const works = older.find((task) => isRunning(task) && draft.isCurrent(task) && draft.standing(task).kind === "good");
  if (works !== undefined && !(isRunning(newest) && draft.isCurrent(newest)) && newest.reason?.by !== "rebalance") {
    return draft.stop(newest, { by: "restart", message: `task ${works.id} still works`, remove: !isRunning(newest) });
  }
  for (const task of older)
    if (givesWay(draft, task, newest) && !isPostponed(draft, task, newest))
      draft.stop(task, { by: newest.reason?.by ?? "restart", message: `task ${newest.id} takes its place` });
  if (newest.desiredState === "ready") release(draft, newest);
}

/** Replacing the tasks of lost nodes comes before telling these nodes, which hear nothing, to stop theirs. */
function isPostponed(draft: Draft, task: TaskRow, newest: TaskRow): boolean {
  const latest = newest.createdAt + maxLostSuccessionMs;
  if (!draft.planState.isBusyRecovering || !isRunning(newest) || latest <= draft.context.now || draft.standing(task).kind !== "lost") return false;
  draft.lookAgain(latest);
  return true;
}

/** Whether a task is no longer needed, as the newest of its slot is ready, or in its way. */
function givesWay(draft: Draft, task: TaskRow, newest: TaskRow): boolean {
  const { status, desiredState, nodeId } = newest;
  // An address of the older one is free when it has ended.
  if (status.state === "new") return newest.reason?.excluded?.["addresses"] !== undefined && task.networks.length > 0;
  if (status.state !== "pending") return desiredState === "ready" ? rank(status.state) >= PREPARED : status.state === "running";
  // There is no place for the new one yet. A node that is down may come back before there is.
  const standing = draft.standing(task).kind;
  if (standing !== "good") return standing === "moving";
  const { planState } = draft;
  planState.putTask(task.id, undefined);
  const host = nodeId === "" || nodeId === task.nodeId ? planState.nodeLoads.host(task.nodeId) : undefined;
  const fits = host !== undefined && excludedBy(host, needsOf(newest, planState)) === undefined;
  planState.putTask(task.id, task);
  return fits;
}

/** Lets a prepared task start once its restart delay is over and no other task blocks it. */
function release(draft: Draft, task: TaskRow): void {
  const startAt = Math.max(task.notBefore ?? 0, blockedUntil(draft, task));
  if (startAt <= draft.context.now) draft.put({ ...task, desiredState: task.jobIteration === undefined ? "running" : "complete" });
  else draft.lookAgain(startAt);
}

/**
 * Enforces stop-first for every task that has not started, whichever step created it: lowers its
 * desired state to `ready` while another task of the slot may be running. Returns the current row.
 */
function holdBack(draft: Draft, task: TaskRow): TaskRow {
  if (task.desiredState === "ready" || rank(task.status.state) > PREPARED || !isStopFirst(draft, task)) return task;
  if (blockedUntil(draft, task) <= draft.context.now) return task;
  const held: TaskRow = { ...task, desiredState: "ready" };
  draft.put(held);
  return held;
}

function isStopFirst({ service: { spec } }: Draft, task: TaskRow): boolean {
  const config = task.reason?.by === "rollback" ? spec.RollbackConfig : spec.UpdateConfig;
  return config?.Order !== "start-first";
}

/** Returns the time until which other tasks of its slot keep a task from starting, or 0. */
function blockedUntil(draft: Draft, task: TaskRow): number {
  let until = 0;
  for (const other of draft.slot(slotOf(task))) {
    if (other.id === task.id || hasEnded(other)) continue;
    // Runs of a job that are both wanted overlap by request.
    if (isWanted(other) ? other.jobIteration !== task.jobIteration : !isStopFirst(draft, task)) continue;
    // Failover cannot wait for a lost node. Slots with local data never fail over; see volumes.ts.
    if (other.nodeId !== task.nodeId && draft.standing(other).kind === "lost") continue;
    until = Math.max(until, mayRunUntil(other, draft.findNode(other.nodeId)));
  }
  return until;
}
