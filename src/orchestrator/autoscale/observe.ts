import {
  getReadySince,
  isOnLostNode,
  type ServiceRow,
  type TaskRow,
  type TaskUsageSample,
  type TaskUsageSource,
} from "../../model/index.ts";
import type { SwarmView } from "../../server/state/index.ts";
import { hasEnded, isRunning, shouldTaskRun } from "../plan/index.ts";
import type { ScalingInput } from "./decide.ts";
import { MAX_ROLLOUT_HOLD_MS, STARTUP_PERIOD_MS, WARM_UP_MS } from "./limits.ts";
import type { TaskObservation } from "./recommend.ts";

/** Returns the state and usage of a service's live tasks. `now` is Unix time in milliseconds. */
export function observeTasks(
  view: SwarmView,
  usage: TaskUsageSource,
  serviceId: string,
  now: number,
): readonly TaskObservation[] {
  const live = view
    .tasksOfService(serviceId)
    .filter((task) => shouldTaskRun(task) && !hasEnded(task));
  return live.map((task) =>
    isOnLostNode(task, view.nodes.get(task.nodeId))
      ? { state: "missing" }
      : observeTask(task, usage.getTaskUsage(task.id), now),
  );
}

function observeTask(
  task: TaskRow,
  usage: TaskUsageSample | undefined,
  now: number,
): TaskObservation {
  const { ready, readyChangedAt, at, startedAt = at } = task.status;
  // A task that has stopped being ready is still measured, since overload may be the cause.
  const wasNeverReady = ready === false && readyChangedAt === undefined;
  if (!isRunning(task) || wasNeverReady) return { state: "starting" };
  const sampledAt = now - (usage?.ageMs ?? 0);
  const isWarming = sampledAt - (getReadySince(task) ?? startedAt) < WARM_UP_MS;
  if (isWarming && now - startedAt < STARTUP_PERIOD_MS) return { state: "warming" };
  return usage === undefined ? { state: "missing" } : { state: "measured", usage };
}

/** Returns how an unfinished update restricts scaling, if it does. */
export function findRolloutObstacle(
  { updateStatus }: ServiceRow,
  now: number,
): ScalingInput["obstacle"] {
  if (updateStatus === undefined || updateStatus.completedAt !== undefined) return undefined;
  if (updateStatus.state === "paused" || updateStatus.state === "rollback_paused") return "paused";
  return now - updateStatus.startedAt < MAX_ROLLOUT_HOLD_MS ? "rollout" : undefined;
}
