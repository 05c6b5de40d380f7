import { isWithinWindow } from "../../lib/util/wall-time.ts";
import type { TaskUsageSample, TaskUsageSource } from "../../model/index.ts";
import {
  getTaskReadyTime,
  isTaskNodeUnreachable,
  type ServiceRow,
  type TaskRow,
} from "../../model/workload/index.ts";
import type { WorkloadStateView } from "../../server/state/index.ts";
import { isRunning, isTaskLive } from "../plan/index.ts";
import type { ScalingInput } from "./decide.ts";
import {
  MAX_ROLLOUT_SCALE_DOWN_DELAY_MS,
  STARTUP_PERIOD_MS,
  TASK_WARM_UP_PERIOD_MS,
} from "./limits.ts";
import type { TaskObservation } from "./recommend.ts";

/** Returns the state and usage of a service's live tasks. `now` is Unix time in milliseconds. */
export function collectTaskObservations(
  view: WorkloadStateView,
  usage: TaskUsageSource,
  serviceId: string,
  now: number,
): readonly TaskObservation[] {
  const live = view.tasksOfService(serviceId).filter(isTaskLive);
  return live.map((task) =>
    isTaskNodeUnreachable(task, view.nodes.get(task.nodeId))
      ? { state: "missing" }
      : observeTask(task, usage.getTaskUsage(task.id), now),
  );
}

/**
 * Clamps a timestamp from a node's clock to the task's creation and update times. The leader sets
 * those two times, so this limits the effect of clock skew.
 */
function clampToLeaderTime({ createdAt, updatedAt }: TaskRow, time: number): number {
  return Math.min(Math.max(time, createdAt), updatedAt);
}

function observeTask(
  task: TaskRow,
  usage: TaskUsageSample | undefined,
  now: number,
): TaskObservation {
  const { ready, readyChangedAt, at } = task.status;
  const startedAt = clampToLeaderTime(task, task.status.startedAt ?? at);
  // A task that has stopped being ready is still measured, since overload may be the cause.
  const wasNeverReady = ready === false && readyChangedAt === undefined;
  if (!isRunning(task) || wasNeverReady) return { state: "starting" };
  const sampledAt = now - (usage?.ageMs ?? 0);
  const readyAt = clampToLeaderTime(task, getTaskReadyTime(task) ?? startedAt);
  // Skip the warm-up period if the ready time is far in the future. Otherwise, after the clock is
  // set back, the task would not be measured until the clock catches up.
  const isInFuture = readyAt - now > TASK_WARM_UP_PERIOD_MS;
  const isWarming = !isInFuture && sampledAt - readyAt < TASK_WARM_UP_PERIOD_MS;
  if (isWarming && now - startedAt < STARTUP_PERIOD_MS) return { state: "warming" };
  return usage === undefined ? { state: "missing" } : { state: "measured", usage };
}

/**
 * Returns the scaling restriction caused by an unfinished service update, or `undefined` if there
 * is none.
 */
export function findRolloutScalingConstraint(
  { updateStatus }: ServiceRow,
  now: number,
): ScalingInput["obstacle"] {
  if (updateStatus === undefined || updateStatus.completedAt !== undefined) return undefined;
  if (updateStatus.state === "paused" || updateStatus.state === "rollback_paused") return "paused";
  return isWithinWindow(updateStatus.startedAt, MAX_ROLLOUT_SCALE_DOWN_DELAY_MS, now)
    ? "rollout"
    : undefined;
}
