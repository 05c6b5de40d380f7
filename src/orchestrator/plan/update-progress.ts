import type { TaskRow, UpdateConfig } from "../../model/index.ts";
import type { Draft } from "./draft.ts";
import { defaultMonitorMs } from "./limits.ts";
import { isSpent } from "./restart.ts";
import { endedEarly } from "./restart-policy.ts";
import { type Slot, slotOf } from "./service-tasks.ts";
import { hasEnded, isRunning, isWanted, nanosToMs } from "./states.ts";

/** How far the update of a service is. Everything is read off its tasks, so that a new leader sees the same. */
export interface UpdateProgress {
  /** Slots whose task has to be replaced, broken ones first. */
  readonly outdated: readonly Slot[];
  /** How many slots have got a new task. */
  readonly renewed: number;
  /** How many of these have to be waited for before others get their turn. */
  readonly busy: number;
  /** A task of each slot where the new one failed. */
  readonly failed: readonly string[];
  /** Until when the last of the new tasks is watched, milliseconds since 1970. */
  readonly watchUntil: number;
}

interface SurveyOptions {
  readonly startedAt: number;
  readonly config: UpdateConfig;
  readonly deadlineMs: number;
}

export function updateProgress(draft: Draft, options: SurveyOptions, slots = draft.slots()): UpdateProgress {
  const outdated: Slot[] = [];
  const failed: string[] = [];
  let renewed = 0;
  let busy = 0;
  let watchUntil = 0;
  for (const [, slot] of slots) {
    const newest = slot.find(isWanted) ?? (isSpent(slot) ? slot.find(({ desiredState }) => desiredState !== "remove") : undefined);
    if (newest === undefined) continue;
    // A global task on a lost node cannot be replaced. It is updated when its node returns.
    if (newest.slot === 0 && draft.standing(newest).kind === "lost") continue;
    if (!draft.isCurrent(newest)) {
      // Where one of the present specification still works, the newer one is dropped and nothing has to be replaced.
      if (!slot.some((task) => isWanted(task) && isRunning(task) && draft.isCurrent(task))) outdated.push(slot);
      continue;
    }
    if (newest.createdAt < options.startedAt) continue;
    renewed += 1;
    const progress = progressOf(draft, newest, options);
    if (progress.failed) failed.push(newest.id);
    if (progress.busy) busy += 1;
    watchUntil = Math.max(watchUntil, progress.watchUntil);
  }
  const works = (slot: Slot): number => (slot.some((task) => isWanted(task) && isRunning(task)) ? 1 : 0);
  return { outdated: outdated.sort((a, b) => works(a) - works(b)), renewed, busy, failed, watchUntil };
}

function progressOf(
  draft: Draft,
  task: TaskRow,
  { startedAt, config, deadlineMs }: SurveyOptions,
): { readonly failed: boolean; readonly busy: boolean; readonly watchUntil: number } {
  const { now } = draft.context;
  const delayMs = nanosToMs(config.Delay ?? 0);
  const monitorMs = config.Monitor === undefined ? defaultMonitorMs : nanosToMs(config.Monitor);
  const ownEnd = hasEnded(task) && endedEarly(task, draft.service) ? task.status.at : undefined;
  const earlyAt = ownEnd ?? task.restarts?.earlyAt ?? 0;
  const failed = earlyAt >= startedAt;
  const upAt = isRunning(task) ? (task.status.startedAt ?? task.status.at) : failed ? earlyAt : undefined;
  if (upAt === undefined) {
    const late = slotFreeAt(draft, task) + deadlineMs;
    if (late > now) draft.lookAgain(late);
    return { failed: late <= now, busy: true, watchUntil: 0 };
  }
  if (upAt + delayMs > now) draft.lookAgain(upAt + delayMs);
  return { failed, busy: upAt + delayMs > now, watchUntil: upAt + Math.max(monitorMs, delayMs) };
}

/** Returns when a task could first start: the deadline excludes its predecessor's shutdown. */
function slotFreeAt(draft: Draft, task: TaskRow): number {
  let freeAt = task.createdAt;
  for (const other of draft.slot(slotOf(task))) {
    if (other.reason?.kind !== "stopped" || other.reason.at < task.createdAt) continue;
    const killAt = other.reason.at + nanosToMs(other.spec.ContainerSpec?.StopGracePeriod ?? 0);
    freeAt = Math.max(freeAt, hasEnded(other) ? Math.min(killAt, other.status.at) : killAt);
  }
  return freeAt;
}
