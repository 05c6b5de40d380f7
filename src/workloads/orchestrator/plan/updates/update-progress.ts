import {
  type BatchStrategy,
  clampToLeaderTime,
  getContainerView,
  getTaskView,
  isComposeTask,
  type TaskRow,
} from "../../../../model/workload/index.ts";
import { getAvailableTime } from "../availability.ts";
import { getObservedDeadline } from "../deadline.ts";
import type { ServiceDraft } from "../draft.ts";
import { endedWithinMonitorPeriod } from "../restart-policy.ts";
import { getSlotKey, type SlotTaskList } from "../service-tasks.ts";
import { chooseRoles } from "../slots.ts";
import { hasSlotExhaustedRestarts, isRunning, isTaskTerminal, shouldTaskRun } from "../states.ts";
import { isLastHealthy } from "./revision-health.ts";
import { hasRevisionSizes } from "./revision-sizes.ts";
import {
  createSlotPlacementTest,
  displacesTask,
  isServing,
  isSuccessorStranded,
} from "./stranded-slots.ts";
import { isExemptFromUpdate } from "./update-config.ts";

/**
 * The progress of a rolling update. It is derived from the tasks alone, so a new leader computes
 * the same result.
 */
interface UpdateProgress {
  /**
   * Slots whose task must be replaced. Those that serve nothing come first, and those whose new
   * task would have to wait for a node come last.
   */
  readonly outdated: readonly SlotTaskList[];
  /** Outdated slots that serve nothing and can get no node. They are not in `outdated`. */
  readonly stranded: readonly SlotTaskList[];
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

interface Replica {
  readonly slot: SlotTaskList;
  readonly newest: TaskRow;
}

export function computeUpdateProgress(
  draft: ServiceDraft,
  options: ProgressOptions,
  slots = draft.slots(),
): UpdateProgress {
  const canPlace = createSlotPlacementTest(draft);
  const serves = (slot: SlotTaskList): boolean => slot.some((task) => isServing(draft, task));
  const isStranded = ({ slot, newest }: Replica): boolean => {
    if (!draft.isCurrent(newest)) return !serves(slot) && !canPlace(slot);
    const hasFailed = (newest.restarts?.earlyAt ?? 0) >= options.startedAt;
    return !hasFailed && isSuccessorStranded(draft, slot, newest);
  };
  const replicas = slots.flatMap(([, slot]) => findReplica(draft, slot) ?? []);
  const stranded = new Set(replicas.filter(isStranded));
  // If no slot has a node, the revision cannot be tested, so the rollout waits for its deadline.
  if (stranded.size === replicas.length && draft.settled === 0) stranded.clear();
  const active = replicas.filter((replica) => !stranded.has(replica));
  const renewed = active
    .filter(({ newest }) => draft.isCurrent(newest) && newest.createdAt >= options.startedAt)
    .map(({ newest }) => ({ id: newest.id, ...getTaskProgress(draft, newest, options) }));
  // The last healthy revision is replaced last, because new requests are compared with its own.
  const getRank = (slot: SlotTaskList, newest: TaskRow): number =>
    serves(slot) ? 1 + Number(isLastHealthy(draft.service, newest)) : 0;
  const outdated = active
    .filter((replica) => needsReplacement(draft, replica))
    .map(({ slot, newest }) => ({
      slot,
      rank: canPlace(slot) ? getRank(slot, newest) : 3,
      // Compose scales down from the highest slot, so the replicas that remain are updated last.
      position: hasRevisionSizes(draft) ? -newest.slot : 0,
    }))
    .sort((a, b) => a.rank - b.rank || a.position - b.position);
  return {
    outdated: outdated.map(({ slot }) => slot),
    stranded: [...stranded].filter((each) => needsReplacement(draft, each)).map(({ slot }) => slot),
    renewed: renewed.length,
    busy: renewed.filter(({ busy }) => busy).length,
    failed: renewed.filter(({ failed }) => failed).map(({ id }) => id),
    watchUntil: renewed.reduce((last, { watchUntil }) => Math.max(last, watchUntil), 0),
  };
}

/** Returns a slot with its newest task, or `undefined` if the slot takes no part in the update. */
function findReplica(draft: ServiceDraft, slot: SlotTaskList): Replica | undefined {
  const newest =
    chooseRoles(draft, slot).successor ??
    (hasSlotExhaustedRestarts(slot)
      ? slot.find(({ desiredState }) => desiredState !== "remove")
      : undefined);
  if (newest === undefined) return undefined;
  // A global task on a lost node cannot be replaced. It is updated when its node returns.
  if (newest.slot === 0 && draft.getFitness(newest).kind === "lost") return undefined;
  return { slot, newest };
}

function needsReplacement(draft: ServiceDraft, { slot, newest }: Replica): boolean {
  if (draft.isCurrent(newest) || isExemptFromUpdate(draft.service, newest)) return false;
  // If an older task with the current spec is still running, the newest task is dropped instead.
  return !slot.some((task) => shouldTaskRun(task) && isRunning(task) && draft.isCurrent(task));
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
    // This plan has created the task, so plan again to see whether it got a node.
    if (task.createIndex === 0) draft.scheduleReplan(now);
    const since = Math.max(slotFreeAt(draft, task), task.status.readyChangedAt ?? 0);
    const deadline = getObservedDeadline(draft.context, since, deadlineMs);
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
 * so it excludes the time that the previous task took to stop, or that the slot was stranded.
 */
function slotFreeAt(draft: ServiceDraft, task: TaskRow): number {
  const mayHaveBeenStranded = task.reason?.kind === "placed" && !displacesTask(task);
  let freeAt = mayHaveBeenStranded ? task.reason.at : task.createdAt;
  for (const other of draft.slot(getSlotKey(task))) {
    if (other.reason?.kind !== "stopped" || other.reason.at < task.createdAt) continue;
    const { stopGraceMs = 0 } = getContainerView(getTaskView(other.spec).main);
    const killAt = other.reason.at + stopGraceMs;
    freeAt = Math.max(freeAt, isTaskTerminal(other) ? Math.min(killAt, other.status.at) : killAt);
  }
  return freeAt;
}
