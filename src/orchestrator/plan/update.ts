import { DurationError, parseDuration } from "../../lib/util/duration.ts";
import type { ServiceRow, UpdateConfig } from "../../model/index.ts";
import type { ServiceDraft } from "./draft.ts";
import { CANARY_LABEL, UPDATE_DEADLINE_LABEL } from "./labels.ts";
import { DEFAULT_UPDATE_DEADLINE_MS } from "./limits.ts";
import { addTask } from "./new-task.ts";
import { createUpdateStatus, rollBackFailedUpdate } from "./revisions.ts";
import type { Slot } from "./service-tasks.ts";
import { isRunning, nanosToMs, shouldTaskRun } from "./states.ts";
import { computeUpdateProgress } from "./update-progress.ts";

/** Swarm's default update config. */
const DEFAULT_CONFIG: UpdateConfig = { Parallelism: 1, MaxFailureRatio: 0, Order: "stop-first" };

/** Performs a rolling update of outdated tasks. Pauses or rolls back if new tasks fail. */
export function planUpdate(draft: ServiceDraft): void {
  const { service, context } = draft;
  const { state, startedAt = context.now } = service.updateStatus ?? {};
  if (state === "paused" || state === "rollback_paused") return dropUnfinished(draft);
  const isInProgress = state === "updating" || state === "rollback_started";
  const config =
    (state === "rollback_started" ? service.spec.RollbackConfig : service.spec.UpdateConfig) ??
    DEFAULT_CONFIG;
  const slots = !isInProgress && draft.areSettledCurrent ? draft.openSlots() : draft.slots();
  const progress = computeUpdateProgress(
    draft,
    {
      startedAt: isInProgress ? startedAt : context.now,
      config,
      deadlineMs: getUpdateDeadlineMs(service),
    },
    slots,
  );
  if (!isInProgress) {
    if (progress.outdated.length === 0) return;
    draft.changeService({
      updateStatus: createUpdateStatus("updating", "update in progress", context.now),
    });
  }
  const total = progress.outdated.length + progress.renewed;
  const [failed] = progress.failed;
  if (
    failed !== undefined &&
    progress.failed.length / total > config.MaxFailureRatio &&
    config.FailureAction !== "continue"
  )
    return handleUpdateFailure(draft, config, failed);
  const canaries = getCanaryLimit(draft.service, total);
  const workers = config.Parallelism === 0 ? Number.POSITIVE_INFINITY : config.Parallelism;
  const next = progress.outdated.slice(
    0,
    Math.max(0, Math.min(workers - progress.busy, canaries - progress.renewed)),
  );
  for (const slot of next) replace(draft, slot, config);
  if (next.length > 0 || progress.busy > 0) return;
  if (progress.watchUntil > context.now) draft.scheduleReplan(progress.watchUntil);
  else if (progress.outdated.length === 0) complete(draft);
  else if (progress.renewed >= canaries)
    pause(
      draft,
      `${progress.renewed} of ${total} tasks are updated as canaries: promote the service to update the others`,
      true,
    );
}

function replace(draft: ServiceDraft, slot: Slot, { Order }: UpdateConfig): void {
  const last = slot.find(shouldTaskRun) ?? slot[0];
  if (last === undefined) return;
  const rollback = draft.service.updateStatus?.state === "rollback_started";
  const by = rollback ? "rollback" : "update";
  const message = `follows task ${last.id} with version ${draft.service.specIndex} of the service`;
  for (const task of slot)
    if (shouldTaskRun(task) && !isRunning(task))
      draft.stop(task, { by, message: `the service asks for version ${draft.service.specIndex}` });
  addTask(draft, {
    slot: last.slot,
    nodeId: last.slot === 0 ? last.nodeId : "",
    desiredState: Order === "start-first" ? "running" : "ready",
    by,
    message,
  });
}

/**
 * Cancels the unfinished replacements of a paused update in slots where the old task is still
 * running.
 */
function dropUnfinished(draft: ServiceDraft): void {
  for (const [, slot] of draft.slots()) {
    const [newest, ...older] = slot.filter(shouldTaskRun);
    if (
      newest === undefined ||
      isRunning(newest) ||
      (newest.reason?.by !== "update" &&
        newest.reason?.by !== "rollback" &&
        newest.reason?.by !== "restart")
    )
      continue;
    if (older.some((task) => isRunning(task) && draft.getFitness(task).kind === "good"))
      draft.stop(newest, { by: "update", message: "the update is paused" });
  }
}

function handleUpdateFailure(
  draft: ServiceDraft,
  { FailureAction }: UpdateConfig,
  taskId: string,
): void {
  const { service, context } = draft;
  const rollingBack = service.updateStatus?.state === "rollback_started";
  const cause = `due to failure or early termination of task ${taskId}`;
  const reverted =
    FailureAction === "rollback" && !rollingBack
      ? rollBackFailedUpdate(service, context.now, `update rolled back ${cause}`)
      : undefined;
  if (reverted === undefined)
    return pause(draft, `${rollingBack ? "rollback" : "update"} paused ${cause}`);
  draft.changeService(reverted);
  draft.scheduleReplan(context.now);
}

function pause(draft: ServiceDraft, message: string, awaitsPromotion = false): void {
  const { updateStatus } = draft.service;
  if (updateStatus === undefined) return;
  draft.changeService({
    updateStatus: {
      ...updateStatus,
      state: updateStatus.state === "rollback_started" ? "rollback_paused" : "paused",
      message,
      ...(awaitsPromotion ? { awaitsPromotion } : {}),
    },
  });
  dropUnfinished(draft);
}

function complete(draft: ServiceDraft): void {
  const { updateStatus } = draft.service;
  if (updateStatus === undefined) return;
  const [state, message] =
    updateStatus.state === "rollback_started"
      ? (["rollback_completed", "rollback completed"] as const)
      : (["completed", "update completed"] as const);
  draft.changeService({
    updateStatus: { ...updateStatus, state, message, completedAt: draft.context.now },
  });
}

/** Returns how many tasks may be updated before the update must be promoted. */
function getCanaryLimit(
  { spec, specIndex, promotedIndex, updateStatus }: ServiceRow,
  total: number,
): number {
  const canaries = Number(spec.Labels[CANARY_LABEL] ?? 0);
  const applies =
    canaries > 0 &&
    canaries < total &&
    promotedIndex !== specIndex &&
    updateStatus?.state !== "rollback_started";
  return applies ? Math.floor(canaries) : Number.POSITIVE_INFINITY;
}

function getUpdateDeadlineMs({ spec }: ServiceRow): number {
  const text = spec.Labels[UPDATE_DEADLINE_LABEL];
  if (text === undefined) return DEFAULT_UPDATE_DEADLINE_MS;
  try {
    return nanosToMs(Number(parseDuration(text)));
  } catch (error) {
    // The API rejects invalid durations. If one was stored anyway, use the default.
    if (error instanceof DurationError) return DEFAULT_UPDATE_DEADLINE_MS;
    throw error;
  }
}
