// Decides whether working tasks may be stopped for a restart, a rename or a rollout.
import {
  type Explanation,
  encodeMessage,
  explain,
  getTraits,
  readMessage,
} from "../../../model/index.ts";
import { hasLocalData, type ServiceRow, type TaskRow } from "../../../model/workload/index.ts";
import type { ServiceDraft } from "./draft.ts";
import {
  explainLostReach,
  HOLD_RECHECK_INTERVAL_MS,
  hasAgent,
  isReplacementForced,
  isWorking,
  type ReachView,
} from "./reach.ts";
import { isExemptFromUpdate } from "./updates/update-config.ts";
import { beginUpdate, isUpdatePaused } from "./updates/update-status.ts";

/** Returns why a service's working `tasks` must stay, if their successors might not work. */
export function explainUnsafeStop(
  view: ReachView,
  service: ServiceRow,
  tasks: readonly TaskRow[],
): Explanation | undefined {
  if (tasks.length === 0) return undefined;
  return explainLostReach(view, service) ?? explainDiskPressure(view, service, tasks);
}

/**
 * Checks the tasks whose data ties their successors to a node, which the scheduler's disk filter
 * lets through. A forced update proceeds, because it may be the only way to free the space.
 */
function explainDiskPressure(
  view: ReachView,
  service: ServiceRow,
  tasks: readonly TaskRow[],
): Explanation | undefined {
  for (const task of tasks) {
    const node = view.nodes.get(task.nodeId);
    if (node?.description?.DiskPressure === undefined || !hasAgent(view, task)) continue;
    if (!isReplacementForced(service, task) && hasLocalData(service, task))
      return explain("successor-lacks-disk", { node: node.agentName, service: task.serviceName });
  }
  return undefined;
}

/** Holds an update whose new tasks might not work, and records that in its status. */
export function holdUnsafeUpdate(draft: ServiceDraft): void {
  if (isUpdatePaused(draft.service)) return;
  const reason = explainUnsafeStop(draft.context.view, draft.service, listTasksAtRisk(draft));
  if (reason !== undefined) {
    draft.isUpdateHeld = true;
    draft.scheduleReplan(draft.context.now + HOLD_RECHECK_INTERVAL_MS);
    beginUpdate(draft);
  }
  const { updateStatus } = draft.service;
  if (updateStatus === undefined) return;
  if (reason === undefined && !getTraits(readMessage(updateStatus)).holdsUpdate) return;
  const resumed = updateStatus.state === "updating" ? "update-running" : "rollback-resumed";
  const message = reason ?? explain(resumed);
  if (message.Text !== updateStatus.message)
    draft.changeService({ updateStatus: { ...updateStatus, ...encodeMessage(message) } });
}

/** Lists the working tasks that an update has yet to replace. */
function listTasksAtRisk(draft: ServiceDraft): readonly TaskRow[] {
  if (draft.view.isJob || draft.view.isSuspended) return [];
  const isAtRisk = (task: TaskRow): boolean =>
    !draft.isCurrent(task) && isWorking(task) && !isExemptFromUpdate(draft.service, task);
  const slots = draft.areSettledCurrent ? draft.openSlots() : draft.slots();
  return slots.flatMap(([, slot]) => slot.filter(isAtRisk));
}
