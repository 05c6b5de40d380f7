import { explain } from "../../../model/index.ts";
import { isTaskReady, type TaskRow } from "../../../model/workload/index.ts";
import type { ServiceDraft } from "../draft.ts";
import { isEvicted } from "../eviction.ts";
import { addTask } from "../new-task.ts";
import { isTaskScheduled } from "../placement/node-loads.ts";
import { isRestartAllowed } from "../restart-policy.ts";
import type { SlotTaskList } from "../service-tasks.ts";
import { shouldTaskRun } from "../states.ts";
import { getCurrentStrategy, isExemptFromUpdate } from "./update-config.ts";
import { isUpdating } from "./update-status.ts";

/**
 * Recreates evicted and lost replicas with their old version while no task of the new version is
 * ready, as a Deployment's old ReplicaSet does. Otherwise each loss would advance a broken update.
 */
export function recreateOutdatedReplicas(draft: ServiceDraft): void {
  const { service, view } = draft;
  const { kind, recreates } = getCurrentStrategy(service);
  if (!isUpdating(service) || kind !== "budget" || recreates) return;
  if (view.mode.kind !== "replicated" || view.identity !== "none") return;
  const losses = draft.openSlots().flatMap(([, slot]) => findLoss(draft, slot) ?? []);
  if (losses.length === 0) return;
  const updated = draft.slots().flatMap(([, slot]) => slot.filter((task) => draft.isCurrent(task)));
  if (updated.some((task) => shouldTaskRun(task) && isTaskReady(task))) return;
  for (const { task, at } of losses) {
    // Users delete an old task to free its port or resources for a new task that has no node.
    const isMakingRoom = isEvicted(task) && !updated.some((other) => wasPlacedBy(other, at));
    if (isMakingRoom || (!isEvicted(task) && !draft.planState.canRecover)) continue;
    // A slot's newest task takes over from the others, so the update must add its task again.
    for (const other of draft.slot(task.slot))
      if (shouldTaskRun(other) && draft.isCurrent(other))
        draft.stop(other, { by: "update", message: explain("old-version-first") });
    addTask(draft, {
      slot: task.slot,
      desiredState: "running",
      versionOf: task,
      by: isEvicted(task) ? "restart" : "node-down",
      message: explain("follows-old-version", { task: task.id }),
    });
  }
}

/** Reports whether an outdated task was created during the current update. */
export function wasRecreated({ service, view }: ServiceDraft, task: TaskRow): boolean {
  const startedAt = service.updateStatus?.startedAt;
  return view.identity === "none" && startedAt !== undefined && task.createdAt > startedAt;
}

/** Returns a slot's last outdated task and the time of its loss, if it needs a replacement. */
function findLoss(
  draft: ServiceDraft,
  slot: SlotTaskList,
): { readonly task: TaskRow; readonly at: number } | undefined {
  const { now } = draft.context;
  const outdated = slot.filter((task) => !draft.isCurrent(task));
  const task = outdated.find(shouldTaskRun) ?? outdated.find(isEvicted);
  if (task === undefined || isExemptFromUpdate(draft.service, task)) return undefined;
  if (shouldTaskRun(task)) {
    const isLost = draft.getFitness(task).kind === "lost";
    return isLost && isRestartAllowed(task, now) ? { task, at: now } : undefined;
  }
  const at = task.reason?.at ?? 0;
  return slot.every(({ createdAt }) => createdAt < at) ? { task, at } : undefined;
}

function wasPlacedBy(task: TaskRow, at: number): boolean {
  // Stopping a task overwrites the record of its placement.
  const placedAt = shouldTaskRun(task) ? task.reason?.at : undefined;
  return isTaskScheduled(task) && (placedAt ?? task.createdAt) < at;
}
