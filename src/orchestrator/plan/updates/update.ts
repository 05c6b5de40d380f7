import { type Explanation, encodeMessage, explain } from "../../../model/index.ts";
import {
  type BatchStrategy,
  clampToLeaderTime,
  getContainerView,
  getServiceView,
  getTaskView,
  isComposeTask,
  isTaskReady,
  type ServiceRow,
  type TaskRow,
} from "../../../model/workload/index.ts";
import { getAvailableTime, hasBeenReady } from "../availability.ts";
import type { ServiceDraft } from "../draft.ts";
import { DEFAULT_UPDATE_DEADLINE_MS, QUOTA_RETRY_DELAY_MS } from "../limits.ts";
import { addUpdatedTask, stopOutdatedTask } from "../replace-task.ts";
import { endedWithinMonitorPeriod } from "../restart-policy.ts";
import { getSlotKey, type SlotTaskList } from "../service-tasks.ts";
import { chooseRoles } from "../slots.ts";
import {
  hasSlotExhaustedRestarts,
  isRunning,
  isTaskLive,
  isTaskTerminal,
  shouldTaskRun,
} from "../states.ts";
import { fitsInPlace, labelNewTask } from "../write-labels.ts";
import { hasRevisionSizes } from "./revision-sizes.ts";
import { rollBackFailedUpdate } from "./revisions.ts";
import { getCurrentStrategy, isBelowPartition, isExemptFromUpdate } from "./update-config.ts";
import { beginUpdate, completeUpdate, isUpdatePaused, isUpdating } from "./update-status.ts";

/** Performs a rolling update of outdated tasks. Pauses or rolls back if new tasks fail. */
export function planUpdate(draft: ServiceDraft, strategy: BatchStrategy): void {
  const { service, context } = draft;
  const { startedAt = context.now } = service.updateStatus ?? {};
  if (isUpdatePaused(service)) return dropUnfinished(draft);
  const isInProgress = isUpdating(service);
  const slots = !isInProgress && draft.areSettledCurrent ? draft.openSlots() : draft.slots();
  if (!isInProgress && slots.every(([, slot]) => slot.every((task) => draft.isCurrent(task))))
    return;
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
  if (next.length > 0 || progress.busy > 0 || awaitsNodes(draft)) return;
  if (progress.watchUntil > context.now) draft.scheduleReplan(progress.watchUntil);
  else if (progress.outdated.length === 0) completeUpdate(draft);
  else if (progress.renewed >= canaries)
    pause(draft, explain("canaries", { updated: progress.renewed, n: total }), true);
}

/** Reports whether a global service's update must wait, because all its nodes are unavailable. */
function awaitsNodes(draft: ServiceDraft): boolean {
  if (!draft.view.isGlobal) return false;
  const roles = draft.slots().map(([, slot]) => chooseRoles(draft, slot));
  const successors = roles.flatMap(({ successor }) => successor ?? []);
  if (successors.length > 0)
    return successors.every((task) => draft.getFitness(task).kind === "lost");
  const isDrained = ({ nodeId }: TaskRow): boolean =>
    draft.findNode(nodeId)?.spec.Availability === "drain";
  return hasRevisionSizes(draft) && roles.some(({ vacancies }) => vacancies.some(isDrained));
}

function replace(draft: ServiceDraft, slot: SlotTaskList, { order }: BatchStrategy): void {
  const last = slot.find(shouldTaskRun) ?? slot[0];
  if (last === undefined) return;
  // An earlier handover may be unfinished. Only one task serves until the new one takes over.
  const { incumbent, replicas } = chooseRoles(draft, slot);
  for (const task of replicas.flat()) if (task !== incumbent) stopOutdatedTask(draft, task);
  addUpdatedTask(draft, last, order === "start-first" ? "running" : "ready");
}

/**
 * Cancels the unfinished replacements of a paused update in slots where the old task is still
 * running, or is being replaced within its revision.
 */
function dropUnfinished(draft: ServiceDraft): void {
  for (const [, slot] of draft.slots()) {
    const { replicas } = chooseRoles(draft, slot);
    const [newest, ...older] = replicas.flat();
    if (
      newest === undefined ||
      hasBeenReady(newest) ||
      (newest.reason?.by !== "update" &&
        newest.reason?.by !== "rollback" &&
        newest.reason?.by !== "restart")
    )
      continue;
    const canServe = replicas.length > 1 ? isTaskLive : isRunning;
    if (older.some((task) => canServe(task) && draft.getFitness(task).kind === "good"))
      draft.stop(newest, { by: "update", message: explain("update-is-paused"), yieldsSlot: true });
  }
}

function handleUpdateFailure(
  draft: ServiceDraft,
  { onFailure }: BatchStrategy,
  taskId: string,
): void {
  const { service, context } = draft;
  const rollingBack = service.updateStatus?.state === "rollback_started";
  const revision = {
    at: context.now,
    listTasks: () => context.view.tasksOfService(service.id),
    findNode: draft.findNode,
  };
  const reverted =
    onFailure === "rollback" && !rollingBack
      ? rollBackFailedUpdate(service, revision, explain("update-rolled-back", { task: taskId }))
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

/**
 * Holds an update while the store has no room for the rest of it. The update then stops no task,
 * and outdated tasks are replaced with their own version, which needs no room.
 */
export function holdUpdateWithoutRoom(draft: ServiceDraft): void {
  const { service, view, context } = draft;
  if (view.isJob || view.isSuspended) return;
  const outdated: TaskRow[] = [];
  for (const [, [task]] of draft.areSettledCurrent ? draft.openSlots() : draft.slots()) {
    if (task === undefined || draft.isCurrent(task)) continue;
    const isScaledDown = task.reason?.kind === "stopped" && task.reason.by === "scale";
    const isPartitioned = task.slot !== 0 && isBelowPartition(service, task);
    if (!isScaledDown && !isPartitioned) outdated.push(task);
  }
  if (hasRoomToUpdate(draft, outdated)) return;
  // A service that recreates its tasks must never run both versions at once.
  const isUpdated = (task: TaskRow): boolean => shouldTaskRun(task) && draft.isCurrent(task);
  const { recreates } = getCurrentStrategy(service);
  if (recreates && draft.slots().some(([, slot]) => slot.some(isUpdated))) return;
  draft.isUpdateHeld = true;
  draft.awaitRoom(context.now + QUOTA_RETRY_DELAY_MS);
}

function hasRoomToUpdate({ context, view }: ServiceDraft, outdated: readonly TaskRow[]): boolean {
  const specs = new Map(outdated.map(({ specIndex, spec }) => [specIndex, spec]));
  for (const [version, spec] of specs) if (fitsInPlace(view.taskSpec, spec)) specs.delete(version);
  const growing = outdated.filter(({ specIndex }) => specs.has(specIndex));
  if (growing[0] === undefined) return true;
  const put = { ...growing[0], id: "successor", spec: view.taskSpec };
  // One spare task covers the differences between the sample and the real successors.
  const count = growing.length + 1;
  return context.hasRoom?.({ table: "tasks", seen: 0, put }, labelNewTask(put), count) ?? true;
}

/**
 * The progress of a rolling update. It is derived from the tasks alone, so a new leader computes
 * the same result.
 */
interface UpdateProgress {
  /** Slots whose task must be replaced, non-running ones first. */
  readonly outdated: readonly SlotTaskList[];
  /** Number of slots that have a new task. */
  readonly renewed: number;
  /**
   * Number of slots whose update is still in progress. These slots count toward the parallelism
   * limit.
   */
  readonly busy: number;
  /** One task ID for each slot whose new task failed. */
  readonly failed: readonly string[];
  /** When the monitor period of the last new task ends, in Unix milliseconds. */
  readonly watchUntil: number;
}

interface ProgressOptions {
  readonly startedAt: number;
  readonly strategy: BatchStrategy;
  readonly deadlineMs: number;
}

function computeUpdateProgress(
  draft: ServiceDraft,
  options: ProgressOptions,
  slots = draft.slots(),
): UpdateProgress {
  const outdated: SlotTaskList[] = [];
  const failed: string[] = [];
  let renewed = 0;
  let busy = 0;
  let watchUntil = 0;
  for (const [, slot] of slots) {
    const newest =
      chooseRoles(draft, slot).successor ??
      (hasSlotExhaustedRestarts(slot)
        ? slot.find(({ desiredState }) => desiredState !== "remove")
        : undefined);
    if (newest === undefined) continue;
    // A global task on a lost node cannot be replaced. It is updated when its node returns.
    if (newest.slot === 0 && draft.getFitness(newest).kind === "lost") continue;
    if (!draft.isCurrent(newest)) {
      if (isExemptFromUpdate(draft.service, newest)) continue;
      // The slot's newest task is outdated. If an older task with the current spec is still
      // running, the newest task is dropped and the slot needs no replacement.
      if (!slot.some((task) => shouldTaskRun(task) && isRunning(task) && draft.isCurrent(task)))
        outdated.push(slot);
      continue;
    }
    if (newest.createdAt < options.startedAt) continue;
    renewed += 1;
    const progress = getTaskProgress(draft, newest, options);
    if (progress.failed) failed.push(newest.id);
    if (progress.busy) busy += 1;
    watchUntil = Math.max(watchUntil, progress.watchUntil);
  }
  const works = (slot: SlotTaskList): number =>
    slot.some((task) => shouldTaskRun(task) && isTaskReady(task)) ? 1 : 0;
  // Compose scales down from the highest slot, so the replicas that remain are updated last.
  if (hasRevisionSizes(draft)) outdated.sort(([a], [b]) => (b?.slot ?? 0) - (a?.slot ?? 0));
  return {
    outdated: outdated.sort((a, b) => works(a) - works(b)),
    renewed,
    busy,
    failed,
    watchUntil,
  };
}

function getTaskProgress(
  draft: ServiceDraft,
  task: TaskRow,
  { startedAt, strategy, deadlineMs }: ProgressOptions,
): { readonly failed: boolean; readonly busy: boolean; readonly watchUntil: number } {
  const { now } = draft.context;
  const { delayMs, monitorMs } = strategy;
  // A Compose service may be a one-time command, whose successful exit is not a failed update.
  const isFinished = isComposeTask(task) && task.status.state === "complete";
  const ownEnd =
    isTaskTerminal(task) && !isFinished && endedWithinMonitorPeriod(task, draft.service)
      ? clampToLeaderTime(task, task.status.at)
      : undefined;
  const earlyAt = ownEnd ?? task.restarts?.earlyAt ?? 0;
  const failed = earlyAt >= startedAt;
  const upAt = getAvailableTime(draft, task) ?? (failed ? earlyAt : undefined);
  if (upAt === undefined) {
    const deadline =
      Math.max(slotFreeAt(draft, task), task.status.readyChangedAt ?? 0) + deadlineMs;
    if (deadline > now) draft.scheduleReplan(deadline);
    // An unhealthy task may only be slow, so it has until the deadline unless a rollback is wanted.
    const isRejected = task.status.cause === "unhealthy" && strategy.onFailure === "rollback";
    return { failed: isRejected || deadline <= now, busy: true, watchUntil: 0 };
  }
  if (upAt + delayMs > now) draft.scheduleReplan(upAt + delayMs);
  return { failed, busy: upAt + delayMs > now, watchUntil: upAt + Math.max(monitorMs, delayMs) };
}

/**
 * Returns the earliest time at which a task could start. The update deadline counts from this time,
 * so it excludes the time that the previous task took to stop.
 */
function slotFreeAt(draft: ServiceDraft, task: TaskRow): number {
  let freeAt = task.createdAt;
  for (const other of draft.slot(getSlotKey(task))) {
    if (other.reason?.kind !== "stopped" || other.reason.at < task.createdAt) continue;
    const { stopGraceMs = 0 } = getContainerView(getTaskView(other.spec).main);
    const killAt = other.reason.at + stopGraceMs;
    freeAt = Math.max(freeAt, isTaskTerminal(other) ? Math.min(killAt, other.status.at) : killAt);
  }
  return freeAt;
}
