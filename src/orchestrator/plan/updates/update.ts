import { type Explanation, encodeMessage, explain } from "../../../model/index.ts";
import {
  type BatchStrategy,
  getServiceView,
  type ServiceRow,
} from "../../../model/workload/index.ts";
import { checkAvailable, hasBeenReady } from "../availability.ts";
import type { ServiceDraft } from "../draft.ts";
import { DEFAULT_UPDATE_DEADLINE_MS } from "../limits.ts";
import { addUpdatedTask, stopOutdatedTask } from "../replace-task.ts";
import type { SlotTaskList } from "../service-tasks.ts";
import { isRunning, isTaskLive, shouldTaskRun } from "../states.ts";
import { isBetweenRevisions, orderBySuccession } from "./revision-sizes.ts";
import { rollBackFailedUpdate } from "./revisions.ts";
import { computeUpdateProgress } from "./update-progress.ts";
import { beginUpdate, completeUpdate, isUpdatePaused, isUpdating } from "./update-status.ts";

/** Performs a rolling update of outdated tasks. Pauses or rolls back if new tasks fail. */
export function planUpdate(draft: ServiceDraft, strategy: BatchStrategy): void {
  const { service, context } = draft;
  const { startedAt = context.now } = service.updateStatus ?? {};
  if (isUpdatePaused(service)) return dropUnfinished(draft);
  const isInProgress = isUpdating(service);
  const slots = !isInProgress && draft.areSettledCurrent ? draft.openSlots() : draft.slots();
  const progress = computeUpdateProgress(
    draft,
    {
      startedAt: isInProgress ? startedAt : context.now,
      strategy,
      deadlineMs: draft.view.options.updateDeadlineMs ?? DEFAULT_UPDATE_DEADLINE_MS,
    },
    slots,
  );
  if (!isInProgress && progress.outdated.length === 0) return;
  beginUpdate(draft);
  const total = progress.outdated.length + progress.renewed;
  const [failed] = progress.failed;
  if (
    failed !== undefined &&
    progress.failed.length / total > strategy.maxFailureRatio &&
    strategy.onFailure !== "continue"
  )
    return handleUpdateFailure(draft, strategy, failed);
  const canaries = getCanaryLimit(draft.service, total);
  const next = progress.outdated.slice(
    0,
    Math.max(0, Math.min(strategy.parallelism - progress.busy, canaries - progress.renewed)),
  );
  for (const slot of next) replace(draft, slot, strategy);
  if (next.length > 0 || progress.busy > 0) return;
  if (progress.watchUntil > context.now) draft.scheduleReplan(progress.watchUntil);
  else if (progress.outdated.length === 0) completeUpdate(draft);
  else if (progress.renewed >= canaries)
    pause(draft, explain("canaries", { updated: progress.renewed, n: total }), true);
}

function replace(draft: ServiceDraft, slot: SlotTaskList, { order }: BatchStrategy): void {
  const last = slot.find(shouldTaskRun) ?? slot[0];
  if (last === undefined) return;
  // An earlier handover may be unfinished. Only one task serves until the new one takes over.
  const wanted = slot.filter(shouldTaskRun);
  const serving = wanted.find((task) => checkAvailable(draft, task)) ?? wanted.find(hasBeenReady);
  for (const task of wanted) if (task !== serving) stopOutdatedTask(draft, task);
  addUpdatedTask(draft, last, order === "start-first" ? "running" : "ready");
}

/**
 * Cancels the unfinished replacements of a paused update in slots where the old task is still
 * running, or is being replaced within its revision.
 */
function dropUnfinished(draft: ServiceDraft): void {
  for (const [, slot] of draft.slots()) {
    const [newest, ...older] = orderBySuccession(draft, slot).filter(shouldTaskRun);
    if (
      newest === undefined ||
      hasBeenReady(newest) ||
      (newest.reason?.by !== "update" &&
        newest.reason?.by !== "rollback" &&
        newest.reason?.by !== "restart")
    )
      continue;
    const canServe = isBetweenRevisions(draft, slot) ? isTaskLive : isRunning;
    if (older.some((task) => canServe(task) && draft.getFitness(task).kind === "good"))
      draft.stop(newest, { by: "update", message: explain("update-is-paused") });
  }
}

function handleUpdateFailure(
  draft: ServiceDraft,
  { onFailure }: BatchStrategy,
  taskId: string,
): void {
  const { service, context } = draft;
  const rollingBack = service.updateStatus?.state === "rollback_started";
  const reverted =
    onFailure === "rollback" && !rollingBack
      ? rollBackFailedUpdate(service, context.now, explain("update-rolled-back", { task: taskId }))
      : undefined;
  if (reverted === undefined)
    return pause(
      draft,
      explain(rollingBack ? "rollback-paused" : "update-paused", { task: taskId }),
    );
  draft.changeService(reverted);
  draft.scheduleReplan(context.now);
}

function pause(draft: ServiceDraft, message: Explanation, awaitsPromotion = false): void {
  const { updateStatus } = draft.service;
  if (updateStatus === undefined) return;
  draft.changeService({
    updateStatus: {
      ...updateStatus,
      state: updateStatus.state === "rollback_started" ? "rollback_paused" : "paused",
      ...encodeMessage(message),
      ...(awaitsPromotion ? { awaitsPromotion } : {}),
    },
  });
  dropUnfinished(draft);
}

/**
 * Returns the number of canary tasks, which are updated before the update pauses for promotion.
 * Returns infinity if no limit applies.
 */
function getCanaryLimit(
  { spec, specIndex, promotedIndex, updateStatus }: ServiceRow,
  total: number,
): number {
  const canaries = getServiceView(spec).options.canaries ?? 0;
  const applies =
    canaries > 0 &&
    canaries < total &&
    promotedIndex !== specIndex &&
    updateStatus?.state !== "rollback_started";
  return applies ? canaries : Number.POSITIVE_INFINITY;
}
