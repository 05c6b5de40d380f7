import type { TaskRow } from "../../model/index.ts";
import type { Draft } from "./draft.ts";
import { excludedBy } from "./filters.ts";
import { maxLostSuccessionMs, maxStopWaitMs } from "./limits.ts";
import { needsOf } from "./needs.ts";
import { linesOf } from "./restart.ts";
import type { Slot } from "./service-tasks.ts";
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
  const [newest, ...older] = line.filter(isWanted);
  if (newest === undefined || hasEnded(newest)) return;
  const works = older.find((task) => isRunning(task) && draft.isCurrent(task) && draft.standing(task).kind === "good");
  if (works !== undefined && !(isRunning(newest) && draft.isCurrent(newest)) && newest.reason?.by !== "rebalance") {
    return draft.stop(newest, { by: "restart", message: `task ${works.id} still works`, remove: !isRunning(newest) });
  }
  for (const task of older)
    if (givesWay(draft, task, newest) && !isPostponed(draft, task, newest))
      draft.stop(task, { by: newest.reason?.by ?? "restart", message: `task ${newest.id} takes its place` });
  if (newest.desiredState === "ready") release(draft, newest, line);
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

/** Lets a prepared task start when its time has come and nothing runs in its slot any more. */
function release(draft: Draft, task: TaskRow, line: Slot): void {
  const { now } = draft.context;
  let startAt = task.notBefore ?? 0;
  for (const before of line) {
    const other = draft.task(before);
    if (other === undefined || other.id === task.id || hasEnded(other) || other.nodeId === "" || draft.standing(other).kind === "lost") continue;
    startAt = Math.max(startAt, isWanted(other) ? Number.POSITIVE_INFINITY : (other.reason?.at ?? now) + maxStopWaitMs);
  }
  if (startAt <= now) draft.put({ ...task, desiredState: task.jobIteration === undefined ? "running" : "complete" });
  else draft.lookAgain(startAt);
}
