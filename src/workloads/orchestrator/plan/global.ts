import { explain } from "../../../model/index.ts";
import type { NodeRow } from "../../../model/workload/index.ts";
import type { ServiceDraft } from "./draft.ts";
import { isSlotOccupied } from "./identity.ts";
import { addTask } from "./new-task.ts";
import { compilePlacement } from "./placement/constraint.ts";
import { isNodeSchedulable } from "./placement/filters.ts";
import { getRelocationCause } from "./restart.ts";
import { hasSlotExhaustedRestarts, shouldTaskRun } from "./states.ts";

/**
 * Maintains one task on each eligible node. Tasks on a down node are left unchanged, since they
 * cannot run elsewhere.
 */
export function planGlobalService(draft: ServiceDraft): void {
  stopDisplacedTasks(draft);
  for (const node of listEligibleNodes(draft)) {
    const slot = draft.slot(node.id);
    if (slot.some(shouldTaskRun) || hasSlotExhaustedRestarts(slot) || isSlotOccupied(draft, slot))
      continue;
    if (!draft.mayFillSlot(node.id)) continue;
    addTask(draft, {
      slot: 0,
      nodeId: node.id,
      desiredState: "running",
      by: "scale",
      message: explain("wants-every-node"),
    });
  }
}

/** Returns the nodes on which a global service or job should have a task. */
export function listEligibleNodes({ view, planState }: ServiceDraft): readonly NodeRow[] {
  const { placement } = view.task;
  const allows = compilePlacement(placement);
  const nodes: NodeRow[] = [];
  for (const { node } of planState.nodeLoads.hosts())
    if (isNodeSchedulable(node, placement) && allows(node)) nodes.push(node);
  return nodes;
}

/** Stops the tasks that must leave their node, without replacing them. */
export function stopDisplacedTasks(draft: ServiceDraft): void {
  for (const [, slot] of draft.slots()) {
    for (const task of slot) {
      if (!shouldTaskRun(task)) continue;
      const fitness = draft.getFitness(task);
      if (fitness.kind === "moving" || (fitness.kind === "lost" && fitness.gone))
        draft.stop(task, getRelocationCause(fitness));
    }
  }
}
