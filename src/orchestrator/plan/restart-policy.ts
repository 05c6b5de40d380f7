import type { ServiceRow, TaskRestarts, TaskRow } from "../../model/index.ts";
import { defaultMonitorMs, defaultRestartDelayMs, maxRestartDelayMs, maxRestartTimes, patientRestarts } from "./limits.ts";
import { nanosToMs } from "./states.ts";

/** Whether another task may follow one that is over, or that its node has to give up. */
export function mayRestart(task: TaskRow, now: number): boolean {
  const { Condition = "any", MaxAttempts = 0, Window = 0 } = task.spec.RestartPolicy ?? {};
  // A job is done when it has completed, whatever its policy says.
  const onFailure = Condition === "on-failure" || task.jobIteration !== undefined;
  if (Condition === "none" || (onFailure && task.status.state === "complete")) return false;
  if (MaxAttempts === 0) return true;
  const { count, times } = task.restarts ?? { count: 0, times: [] };
  if (Window === 0) return count < MaxAttempts;
  // Of very many attempts only the last are kept: as many as may be in a part of the window.
  const kept = Math.min(MaxAttempts, maxRestartTimes);
  const windowMs = (nanosToMs(Window) * kept) / MaxAttempts;
  return times.filter((at) => now - at < windowMs).length < kept;
}

/**
 * Pause before the next task, milliseconds. One that the user gave is kept. Without one, a task is followed at once: a single death may come from outside. Only
 * when one after the other dies soon after its start the next has to wait, longer and longer.
 */
export function restartDelayMs(task: TaskRow): number {
  const given = task.spec.RestartPolicy?.Delay;
  if (given !== undefined) return nanosToMs(given);
  const inRow = failuresInRow(task);
  if (inRow <= 1) return 0;
  return Math.min(maxRestartDelayMs, defaultRestartDelayMs * 2 ** Math.max(0, inRow - patientRestarts));
}

/** How many tasks of a slot have ended soon after their start by now, one after the other. */
function failuresInRow({ status, restarts }: TaskRow): number {
  const worked = status.startedAt !== undefined && status.at - status.startedAt >= defaultRestartDelayMs;
  return worked ? 0 : (restarts?.inRow ?? 0) + 1;
}

/** What the next task knows of those before it. */
export function nextRestarts(task: TaskRow, service: ServiceRow, now: number): TaskRestarts {
  const { count, times, earlyAt } = task.restarts ?? { count: 0, times: [] };
  const early = endedEarly(task, service) ? task.status.at : earlyAt;
  const kept = (task.spec.RestartPolicy?.Window ?? 0) === 0 ? [] : [now, ...times].slice(0, maxRestartTimes);
  const inRow = failuresInRow(task);
  return { count: count + 1, times: kept, ...(early === undefined ? {} : { earlyAt: early }), ...(inRow === 0 ? {} : { inRow }) };
}

/** Whether a task that is over was so within the time for which an update watches new ones. */
export function endedEarly({ status }: TaskRow, { spec, updateStatus }: ServiceRow): boolean {
  const config = updateStatus?.state.startsWith("rollback") === true ? spec.RollbackConfig : spec.UpdateConfig;
  const monitorMs = config?.Monitor === undefined ? defaultMonitorMs : nanosToMs(config.Monitor);
  return status.startedAt === undefined || status.at - status.startedAt < monitorMs;
}
