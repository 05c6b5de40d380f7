import {
  type BatchStrategy,
  getContainerView,
  getTaskView,
  isComposeTask,
  isTaskReady,
  type TaskRow,
} from "../../../model/workload/index.ts";
import { getAvailableTime } from "../availability.ts";
import type { ServiceDraft } from "../draft.ts";
import { endedWithinMonitorPeriod } from "../restart-policy.ts";
import { getSlotKey, type SlotTaskList } from "../service-tasks.ts";
import { hasSlotExhaustedRestarts, isRunning, isTaskTerminal, shouldTaskRun } from "../states.ts";
import { hasRevisionSizes, orderBySuccession } from "./revision-sizes.ts";
import { isExemptFromUpdate } from "./update-config.ts";

/**
 * The progress of a rolling update. It is derived from the tasks alone, so a new leader computes
 * the same result.
 */
export interface UpdateProgress {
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

export function computeUpdateProgress(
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
      orderBySuccession(draft, slot).find(shouldTaskRun) ??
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
      ? task.status.at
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
