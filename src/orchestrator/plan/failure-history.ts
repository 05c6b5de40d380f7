import { getDelayEnd } from "../../lib/util/wall-time.ts";
import type { ServiceDraft } from "./draft.ts";
import { NODE_FAILURE_THRESHOLD, NODE_FAILURE_WINDOW_MS } from "./limits.ts";
import { endedWithinMonitorPeriod } from "./restart-policy.ts";

/** Returns whether a node should be ranked last, either for the whole service or for one slot. */
export type NodeFailurePredicate = (nodeId: string, slot?: number) => boolean;

/**
 * Finds the nodes on which tasks of the current spec recently failed. A node with repeated failures
 * is ranked last for the whole service. A node on which a task failed right after starting is
 * ranked last for that task's slot.
 */
export function buildNodeFailurePredicate(draft: ServiceDraft): NodeFailurePredicate {
  const { now } = draft.context;
  const byNode = new Map<string, number>();
  const earlyFailures = new Set<string>();
  for (const [, tasks] of draft.openSlots()) {
    if (tasks.length === 1) continue;
    for (const task of tasks) {
      const { status, specIndex, nodeId, slot } = task;
      if (status.state !== "failed" && status.state !== "rejected") continue;
      if (specIndex !== draft.service.specIndex) continue;
      if (getDelayEnd(status.at, NODE_FAILURE_WINDOW_MS, now) < now) continue;
      byNode.set(nodeId, (byNode.get(nodeId) ?? 0) + 1);
      if (endedWithinMonitorPeriod(task, draft.service)) earlyFailures.add(`${slot}@${nodeId}`);
    }
  }
  if (byNode.size === 0) return () => false;
  return (nodeId, slot) =>
    slot === undefined
      ? (byNode.get(nodeId) ?? 0) >= NODE_FAILURE_THRESHOLD
      : earlyFailures.has(`${slot}@${nodeId}`);
}
