import { compileConstraints } from "./constraint-match.ts";
import type { ServiceDraft } from "./draft.ts";
import { addTask } from "./new-task.ts";
import { getRelocationCause, isSlotExhausted } from "./restart.ts";
import { shouldTaskRun } from "./states.ts";

/**
 * Maintains one task on each eligible node. Tasks on a down node are left unchanged, since they
 * cannot run elsewhere.
 */
export function planGlobal(draft: ServiceDraft): void {
  for (const [, slot] of draft.slots()) {
    for (const task of slot) {
      if (!shouldTaskRun(task)) continue;
      const fitness = draft.getFitness(task);
      if (fitness.kind === "moving" || (fitness.kind === "lost" && fitness.gone))
        draft.stop(task, getRelocationCause(fitness));
    }
  }
  const allows = compileConstraints(draft.service.spec.TaskTemplate.Placement?.Constraints);
  for (const { node } of draft.planState.nodeLoads.hosts()) {
    if (node.status.state !== "ready" || node.spec.Availability !== "active" || !allows(node))
      continue;
    const slot = draft.slot(node.id);
    if (slot.some(shouldTaskRun) || isSlotExhausted(slot)) continue;
    addTask(draft, {
      slot: 0,
      nodeId: node.id,
      desiredState: "running",
      by: "scale",
      message: "the service runs on every node",
    });
  }
}
