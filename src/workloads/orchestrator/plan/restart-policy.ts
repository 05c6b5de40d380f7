import { getDelayEnd, isWithinWindow } from "../../../lib/util/wall-time.ts";
import {
  CRASH_LOOP_RESET_AFTER_MS,
  clampToLeaderTime,
  getServiceView,
  getTaskView,
  hasExitedByItself,
  type ServiceRow,
  type TaskRestartHistory,
  type TaskRow,
} from "../../../model/workload/index.ts";
import type { ServiceDraft } from "./draft.ts";
import { NODE_FAILURE_THRESHOLD, NODE_FAILURE_WINDOW_MS } from "./limits.ts";

/**
 * Default restart delay, as in Swarm. A task that runs for less than this time counts as an early
 * exit, and the delay applies from the second consecutive early exit.
 */
const DEFAULT_RESTART_DELAY_MS = 5_000;
/**
 * Number of consecutive restarts at the default delay. The delay then doubles up to
 * `MAX_RESTART_DELAY_MS`, so that a crash loop does not keep a node busy.
 */
const RESTARTS_BEFORE_BACKOFF = 5;
const MAX_RESTART_DELAY_MS = 60_000;
/**
 * Maximum number of restart timestamps stored for a restart policy with a `Window`. If
 * `MaxAttempts` is larger, both the attempt limit and the window are scaled down by the same ratio.
 */
const MAX_RESTART_TIMESTAMPS = 32;

/**
 * Returns whether the restart policy allows replacing a task that has ended or must leave its node.
 */
export function isRestartAllowed(task: TaskRow, now: number): boolean {
  const { condition, maxAttempts, windowMs } = getTaskView(task.spec).restart.replacement;
  // A completed job task is never restarted, regardless of the policy.
  const onFailure = condition === "on-failure" || task.jobIteration !== undefined;
  if (condition === "never" || (onFailure && task.status.state === "complete")) return false;
  if (maxAttempts === 0) return true;
  const { count, times } = task.restarts ?? { count: 0, times: [] };
  if (windowMs === 0) return count < maxAttempts;
  // If `maxAttempts` exceeds the number of stored restart times, scale the attempt limit and the
  // window down by the same ratio.
  const stored = Math.min(maxAttempts, MAX_RESTART_TIMESTAMPS);
  const scaledMs = (windowMs * stored) / maxAttempts;
  return times.filter((at) => isWithinWindow(at, scaledMs, now)).length < stored;
}

/**
 * Returns the restart delay in milliseconds. A configured delay always applies. Otherwise the first
 * restart is immediate, since a single exit may have an external cause, and consecutive early exits
 * back off exponentially.
 */
export function getRestartDelayMs(task: TaskRow): number {
  const { delayMs } = getTaskView(task.spec).restart.replacement;
  if (delayMs !== undefined) return delayMs;
  const inRow = countConsecutiveFailures(task);
  if (inRow <= 1) return 0;
  return Math.min(
    MAX_RESTART_DELAY_MS,
    DEFAULT_RESTART_DELAY_MS * 2 ** Math.max(0, inRow - RESTARTS_BEFORE_BACKOFF),
  );
}

/** Returns the time at which a task's restart delay ends, or 0 if it has none. */
export function getRestartDelayEnd({ createdAt, notBefore = 0 }: TaskRow, now: number): number {
  return getDelayEnd(createdAt, notBefore - createdAt, now);
}

/** Counts the consecutive tasks in a slot that ended soon after starting. */
function countConsecutiveFailures({ status, restarts }: TaskRow): number {
  const wasStable =
    status.startedAt !== undefined && status.at - status.startedAt >= DEFAULT_RESTART_DELAY_MS;
  return wasStable ? 0 : (restarts?.inRow ?? 0) + 1;
}

/** Returns the restart history for the replacement task. */
export function buildRestartHistory(
  task: TaskRow,
  service: ServiceRow,
  now: number,
): TaskRestartHistory | undefined {
  // A task that was shut down on request has not failed.
  if (task.status.state === "shutdown") return task.restarts;
  const { count, times, earlyAt } = task.restarts ?? { count: 0, times: [] };
  const endedAt = clampToLeaderTime(task, task.status.at);
  const early = endedWithinMonitorPeriod(task, service) ? endedAt : earlyAt;
  const { windowMs } = getTaskView(task.spec).restart.replacement;
  const stored = windowMs === 0 ? [] : [now, ...times].slice(0, MAX_RESTART_TIMESTAMPS);
  const inRow = countConsecutiveFailures(task);
  const exits = countOwnExits(task);
  return {
    count: count + 1,
    times: stored,
    ...(early === undefined ? {} : { earlyAt: early }),
    ...(inRow === 0 ? {} : { inRow }),
    ...(exits && { exits }),
  };
}

/** Adds an ended task to its slot's series of exits. A stable run starts a new series. */
function countOwnExits(task: TaskRow): TaskRestartHistory["exits"] {
  const { at, startedAt = at } = task.status;
  const earlier = at - startedAt < CRASH_LOOP_RESET_AFTER_MS ? task.restarts?.exits : undefined;
  if (!hasExitedByItself(task)) return earlier;
  return { count: (earlier?.count ?? 0) + 1, since: earlier?.since ?? Math.round(at) };
}

/** Returns whether a finished task ended within the update monitor period. */
export function endedWithinMonitorPeriod(
  { status }: TaskRow,
  { spec, updateStatus }: ServiceRow,
): boolean {
  const { update, rollback } = getServiceView(spec);
  const { monitorMs } = updateStatus?.state.startsWith("rollback") === true ? rollback : update;
  return status.startedAt === undefined || status.at - status.startedAt < monitorMs;
}

/** Returns whether a node should be ranked last, either for the whole service or for one slot. */
export type NodeFailurePredicate = (nodeId: string, slot?: number) => boolean;

/**
 * Finds the nodes on which tasks of the current spec recently failed. A node with repeated failures
 * is ranked last for the whole service. A node on which a task failed right after starting is
 * ranked last for that task's slot.
 */
export function buildNodeFailurePredicate(draft: ServiceDraft): NodeFailurePredicate {
  const { now } = draft.context;
  const byNode = new Map<string, number>();
  const earlyFailures = new Set<string>();
  for (const [, tasks] of draft.openSlots()) {
    if (tasks.length === 1) continue;
    for (const task of tasks) {
      const { status, specIndex, nodeId, slot } = task;
      if (status.state !== "failed" && status.state !== "rejected") continue;
      if (specIndex !== draft.service.specIndex) continue;
      if (getDelayEnd(status.at, NODE_FAILURE_WINDOW_MS, now) < now) continue;
      byNode.set(nodeId, (byNode.get(nodeId) ?? 0) + 1);
      if (endedWithinMonitorPeriod(task, draft.service)) earlyFailures.add(`${slot}@${nodeId}`);
    }
  }
  if (byNode.size === 0) return () => false;
  return (nodeId, slot) =>
    slot === undefined
      ? (byNode.get(nodeId) ?? 0) >= NODE_FAILURE_THRESHOLD
      : earlyFailures.has(`${slot}@${nodeId}`);
}
