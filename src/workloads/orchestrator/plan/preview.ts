import { isTaskReady, type RebalancePlan, type TaskRow } from "../../../model/workload/index.ts";
import type { WorkloadStateView } from "../../../server/state/index.ts";
import { findBestMove, getUnmovableReason } from "./placement/balance.ts";
import { getFailureDelayEnd } from "./placement/rebalance.ts";
import { PlanState } from "./plan-state.ts";
import { isRunning, isTaskTerminal, shouldTaskRun } from "./states.ts";
import { isUpdating } from "./updates/update-status.ts";
import { getHostName } from "./why/remedies.ts";

/** Maximum number of moves in a rebalancing preview. */
const MAX_REBALANCE_PREVIEW_MOVES = 1_000;

/**
 * Computes which tasks rebalancing would move and which services it would skip, without changing
 * anything. Yields after each unit of work.
 */
export function* previewRebalancing(
  view: WorkloadStateView,
  serviceIds: readonly string[],
  now: number,
): Generator<void, RebalancePlan> {
  const planState = new PlanState();
  planState.view = view;
  for (const [id, network] of view.networks.entries()) planState.networks.put(id, network);
  for (const [, node] of view.nodes.entries()) {
    planState.putNode(node);
    yield;
  }
  for (const [id, task] of view.tasks.entries()) {
    if (!isTaskTerminal(task)) planState.putTask(id, task);
    yield;
  }
  const moves: RebalancePlan["moves"][number][] = [];
  const fixed: RebalancePlan["fixed"][number][] = [];
  for (const id of serviceIds) {
    yield;
    const service = view.services.get(id);
    if (service === undefined) continue;
    const why = getUnmovableReason(service);
    if (why !== undefined) {
      fixed.push({ service: service.spec.Name, because: why });
      continue;
    }
    const all = view.tasksOfService(id);
    const wanted = all.filter(shouldTaskRun);
    const tasks = new Map(wanted.filter(isRunning).map((task) => [task.id, task]));
    const seconds = Math.ceil((getFailureDelayEnd(service, all, now) - now) / 1000);
    let delay = seconds > 0 ? `in ${seconds} s, because a task has failed recently` : undefined;
    if (!wanted.every(isTaskReady)) delay = "once all replicas are ready";
    if (isUpdating(service)) delay = "after the current update";
    while (moves.length < MAX_REBALANCE_PREVIEW_MOVES) {
      const move = findBestMove(service, [...tasks.values()], { planState, all: true });
      if (move === undefined) break;
      const moved: TaskRow = { ...move.task, nodeId: move.to.node.id };
      tasks.set(moved.id, moved);
      planState.putTask(moved.id, moved);
      moves.push({
        service: service.spec.Name,
        task: `${service.spec.Name}.${moved.slot}`,
        from: getHostName(move.from),
        to: getHostName(move.to),
        ...(delay !== undefined && { delay }),
      });
      yield;
    }
  }
  return { moves, fixed };
}
