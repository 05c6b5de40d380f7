import { bestMove, fixedBecause } from "./balance.ts";
import type { Draft } from "./draft.ts";
import { REBALANCE_LABEL, wordIn } from "./labels.ts";
import { defaultMonitorMs, recoveryPauseMs, troubleWindowMs } from "./limits.ts";
import { addTask } from "./new-task.ts";
import { isRunning, isWanted, nanosToMs } from "./states.ts";

/**
 * Moves a task to where there is more room, one after the other, when a user has asked for it or the service always wants it.
 * A move follows the service's update order. The new task has to work for a while before the next one follows.
 */
export function planRebalancing(draft: Draft): void {
  const { service, planState, context } = draft;
  const asked = service.rebalanceAt !== undefined;
  if (!asked && wordIn(service.spec, REBALANCE_LABEL) !== "auto") return;
  const state = service.updateStatus?.state;
  if (state === "updating" || state === "rollback_started") return;
  const steadyAt = fixedBecause(service) === undefined ? steadyFrom(draft) : context.now;
  // Whatever is not steady changes, and is planned again then.
  if (steadyAt === undefined) return;
  if (steadyAt > context.now) return draft.lookAgain(steadyAt);
  if (!planState.canRebalance) return draft.lookAgain(context.now + recoveryPauseMs);
  const tasks = draft.slots().flatMap(([, slot]) => slot.filter(isWanted));
  const move = fixedBecause(service) === undefined ? bestMove(service, tasks, { planState, all: asked }) : undefined;
  if (move === undefined) {
    if (asked) draft.changeService({ rebalanceAt: undefined });
    return;
  }
  const message = `follows task ${move.task.id}: there is more room than on ${move.from.node.description?.Hostname || move.from.node.id}`;
  addTask(draft, { slot: move.task.slot, desiredState: "running", by: "rebalance", message });
}

/** From when on all tasks have worked long enough for one of them to be moved; `undefined`: not all work. */
function steadyFrom(draft: Draft): number | undefined {
  const { UpdateConfig } = draft.service.spec;
  const monitorMs = UpdateConfig?.Monitor === undefined ? defaultMonitorMs : nanosToMs(UpdateConfig.Monitor);
  let from = 0;
  for (const [, slot] of draft.slots()) {
    const wanted = slot.filter(isWanted);
    const [task] = wanted;
    if (task !== undefined && (wanted.length > 1 || !isRunning(task) || draft.standing(task).kind !== "good")) return undefined;
    if (task?.reason?.by === "rebalance") from = Math.max(from, (task.status.startedAt ?? task.status.at) + monitorMs);
    // Where a task has just failed, the next one would too.
    for (const { status } of slot) if (status.state === "failed" || status.state === "rejected") from = Math.max(from, status.at + troubleWindowMs);
  }
  return from;
}
