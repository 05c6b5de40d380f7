import { getDelayEnd } from "../../../../lib/util/wall-time.ts";
import { explain } from "../../../../model/index.ts";
import { isTaskReady, type ServiceRow, type TaskRow } from "../../../../model/workload/index.ts";
import type { ServiceDraft } from "../draft.ts";
import { FAILOVER_RECHECK_DELAY_MS, NODE_FAILURE_WINDOW_MS } from "../limits.ts";
import { addTask } from "../new-task.ts";
import { checkReach } from "../reach.ts";
import { shouldTaskRun } from "../states.ts";
import { isUpdating } from "../updates/update-status.ts";
import { findBestMove, getUnmovableReason } from "./balance.ts";

/**
 * Moves tasks to less loaded nodes one at a time, on request or if the service enables automatic
 * rebalancing. Moves follow the service's update order, and each new task must run for the monitor
 * period before the next move.
 */
export function planRebalancing(draft: ServiceDraft): void {
  const { service, planState, context } = draft;
  const requested = service.rebalanceAt !== undefined;
  if (!requested && draft.view.options.rebalance !== "auto") return;
  if (isUpdating(service) || checkReach(draft) !== undefined) return;
  const stableAt = getUnmovableReason(service) === undefined ? getStableTime(draft) : context.now;
  // No timer is needed for an unstable service, because it is replanned when its tasks change.
  if (stableAt === undefined) return;
  if (stableAt > context.now) return draft.scheduleReplan(stableAt);
  if (!planState.canRebalance) return draft.scheduleReplan(context.now + FAILOVER_RECHECK_DELAY_MS);
  const tasks = draft.slots().flatMap(([, slot]) => slot.filter(shouldTaskRun));
  const move =
    getUnmovableReason(service) === undefined
      ? findBestMove(service, tasks, { planState, all: requested })
      : undefined;
  if (move === undefined) {
    if (requested) draft.changeService({ rebalanceAt: undefined });
    return;
  }
  const node = move.from.node.description?.Hostname || move.from.node.id;
  const reason = explain("more-room", { node });
  const message = explain("follows-moved", { task: move.task.id, reason });
  addTask(draft, {
    slot: move.task.slot,
    desiredState: "running",
    replaces: move.task,
    by: "rebalance",
    message,
  });
}

/**
 * Returns the earliest time at which all of the service's tasks will have been stable long enough
 * to allow a move. Returns `undefined` if any task is not ready.
 */
function getStableTime(draft: ServiceDraft): number | undefined {
  const { monitorMs } = draft.view.update;
  const { now } = draft.context;
  let from = 0;
  for (const [, slot] of draft.slots()) {
    const wanted = slot.filter(shouldTaskRun);
    const [task] = wanted;
    if (
      task !== undefined &&
      (wanted.length > 1 || !isTaskReady(task) || draft.getFitness(task).kind !== "good")
    )
      return undefined;
    if (task?.reason?.by === "rebalance")
      from = Math.max(from, getDelayEnd(task.status.startedAt ?? task.status.at, monitorMs, now));
  }
  const tasks = draft.slots().flatMap(([, slot]) => slot);
  return Math.max(from, getFailureDelayEnd(draft.service, tasks, now));
}

/** Returns the time until which moves wait, because a version that is in use has failed recently. */
export function getFailureDelayEnd(row: ServiceRow, all: readonly TaskRow[], now: number): number {
  const inUse = new Set([row, ...all.filter(shouldTaskRun)].map(({ specIndex }) => specIndex));
  let end = 0;
  for (const { status, specIndex } of all)
    if (inUse.has(specIndex) && (status.state === "failed" || status.state === "rejected"))
      end = Math.max(end, getDelayEnd(status.at, NODE_FAILURE_WINDOW_MS, now));
  return end;
}
