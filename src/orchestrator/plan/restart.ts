import type { TaskRow } from "../../model/index.ts";
import type { Draft } from "./draft.ts";
import type { Fitness } from "./fitness.ts";
import { recoveryPauseMs } from "./limits.ts";
import { addTask } from "./new-task.ts";
import { mayRestart, nextRestarts, restartDelayMs } from "./restart-policy.ts";
import type { Slot } from "./service-tasks.ts";
import { hasEnded, isRunning, isWanted } from "./states.ts";
import { needsSlotData } from "./volumes.ts";

/** Has a task follow each that is over, and each that cannot stay where it is, as far as the restart policy allows. */
export function planRestarts(draft: Draft): void {
  for (const [, slot] of draft.openSlots()) {
    for (const line of linesOf(slot)) {
      const [newest, ...older] = line.filter(isWanted);
      if (newest === undefined || line.some(isDone)) continue;
      for (const task of older) if (hasEnded(task)) draft.stop(task, { by: "restart", message: "another task has followed it" });
      if (hasEnded(newest)) followEnded(draft, newest);
      // A task of a global service has no other place to go.
      else if (newest.slot !== 0) followMoved(draft, newest, draft.standing(newest));
    }
  }
}

/** Tasks of a slot that follow each other, the newest first. Those of another run of a job are on their own. */
export function linesOf(slot: Slot): readonly Slot[] {
  const [first] = slot;
  if (first === undefined) return [];
  if (first.jobIteration === undefined || slot.every(({ jobIteration }) => jobIteration === first.jobIteration)) return [slot];
  const runs = [...new Set(slot.map(({ jobIteration }) => jobIteration))];
  return runs.map((run) => slot.filter(({ jobIteration }) => jobIteration === run));
}

/** Of a job: nothing has to follow. */
function isDone({ jobIteration, status }: TaskRow): boolean {
  return jobIteration !== undefined && status.state === "complete";
}

function followEnded(draft: Draft, task: TaskRow): void {
  const { now } = draft.context;
  // It failed while it was prepared for a later start: that is waited for.
  if (task.desiredState === "ready" && (task.notBefore ?? 0) > now) return draft.lookAgain(task.notBefore ?? 0);
  const ended = `${task.status.state}${task.status.error === "" ? "" : `: ${task.status.error}`}`;
  if (!mayRestart(task, now)) return draft.stop(task, { by: "policy", message: `${ended}; the restart policy allows no other task` });
  const delayMs = restartDelayMs(task);
  draft.stop(task, { by: "restart", message: ended });
  addTask(draft, {
    slot: task.slot,
    nodeId: task.slot === 0 ? task.nodeId : "",
    desiredState: "ready",
    notBefore: delayMs > 0 ? now + delayMs : undefined,
    restarts: draft.isCurrent(task) ? nextRestarts(task, draft.service, now) : undefined,
    by: "restart",
    message: `follows task ${task.id}, ${ended}`,
  });
}

/**
 * Without a delay: the task did nothing wrong. It stays wanted until the next one runs, so that it can go on if its node comes back before that, and so that a
 * service that is updated start-first is moved start-first.
 */
function followMoved(draft: Draft, task: TaskRow, standing: Fitness): void {
  if (standing.kind === "good") return;
  const { by, message } = causeOf(standing);
  // A bound task has nowhere else to go, so it is left running in case its node returns.
  const awaitsNode = standing.kind === "lost" && draft.findNode(task.nodeId) !== undefined && needsSlotData(draft.service, task);
  // The scheduler only takes back tasks that have not started, so placing one again is no restart.
  if (by !== "scheduler" && !mayRestart(task, draft.context.now)) {
    if (!awaitsNode) draft.stop(task, { by: "policy", message: `${message}; the restart policy allows no other task` });
    return;
  }
  if (standing.kind === "lost" && !draft.planState.canRecover) return draft.lookAgain(draft.context.now + recoveryPauseMs);
  if (!isRunning(task) || (standing.kind === "lost" && standing.gone && !awaitsNode)) draft.stop(task, { by, message });
  const startFirst = draft.service.spec.UpdateConfig?.Order === "start-first";
  addTask(draft, {
    slot: task.slot,
    desiredState: standing.kind === "lost" || startFirst ? "running" : "ready",
    restarts: draft.isCurrent(task) ? task.restarts : undefined,
    by,
    message: `follows task ${task.id}: ${message}`,
  });
}

export function causeOf(standing: Exclude<Fitness, { readonly kind: "good" }>): Pick<Fitness & { readonly kind: "moving" }, "by" | "message"> {
  if (standing.kind === "moving") return standing;
  return { by: "node-down", message: standing.message ?? (standing.gone ? "node has left the cluster" : "node is down") };
}

/** A slot whose last task may not be followed by another: it counts as filled until the service asks for something else. */
export function isSpent(slot: Slot): boolean {
  const last = slot.find(({ desiredState }) => desiredState !== "remove");
  return last !== undefined && !isWanted(last) && last.reason?.by === "policy";
}
