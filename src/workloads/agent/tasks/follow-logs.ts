import { type Clock, sleepUnlessAborted } from "../../../lib/platform/index.ts";
import {
  isEndedState,
  type LogLine,
  type TaskLogOptions,
  type TaskRow,
  type TaskStatus,
} from "../../../model/workload/index.ts";
import { selectContainerAttempt } from "./container-attempts.ts";
import type { TaskDriver } from "./interfaces.ts";

/** Interval at which a followed container that is not running is checked for a start. */
const START_POLL_INTERVAL_MS = 500;

interface TaskLogSource {
  readonly task: TaskRow;
  readonly driver: Pick<TaskDriver, "logs">;
  readonly clock: Clock;
  /** Returns the task's current status, or `undefined` if the node no longer runs the task. */
  getStatus(): TaskStatus | undefined;
}

/**
 * Streams the log of one container of a task. With `follow`, waits for the container to start and
 * continues across its restarts until the task ends, because a reader requests each task only once.
 */
export async function* streamTaskLogs(
  { task, driver, clock, getStatus }: TaskLogSource,
  options: TaskLogOptions,
  signal: AbortSignal,
): AsyncGenerator<readonly LogLine[]> {
  const first = selectContainerAttempt(task, getStatus() ?? task.status, options);
  if (first === undefined || !options.follow || options.previous || options.untilMs > 0)
    return yield* driver.logs(task, { ...options, run: first }, signal);
  let run = first;
  let { tail, sinceMs } = options;
  while (!signal.aborted) {
    const status = getStatus();
    const { containers = [] } = status ?? task.status;
    const { restarts = 0, startedAt } = containers.find(({ name }) => name === run.name) ?? {};
    if (run.number <= restarts) {
      // A container can write before its start is recorded, so read it even then.
      for await (const lines of driver.logs(task, { ...options, tail, sinceMs, run }, signal)) {
        const last = lines.at(-1);
        if (last !== undefined) sinceMs = Math.floor(last.at) + 1;
        yield lines;
      }
      tail = -1;
      if (startedAt !== undefined) {
        // The node keeps only the last two runs.
        run = { ...run, number: Math.max(run.number + 1, restarts - 1) };
        continue;
      }
    }
    if (status === undefined || isEndedState(status.state)) return;
    await sleepUnlessAborted(clock, START_POLL_INTERVAL_MS, signal);
  }
}
