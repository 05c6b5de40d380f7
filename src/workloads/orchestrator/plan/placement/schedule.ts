import { findLatestDueTime, getScheduleBaseTime } from "../../../../lib/util/wall-time.ts";
import { getServiceView, type ServiceRow, type TaskRow } from "../../../../model/workload/index.ts";
import type { ServiceDraft } from "../draft.ts";
import { buildNextRun, listWaitingRuns } from "../job-runs.ts";
import { isTaskLive } from "../states.ts";

/**
 * Maximum concurrent runs of a scheduled job that allows overlap, so that a hung job cannot fill
 * the cluster.
 */
export const MAX_CONCURRENT_JOB_RUNS = 10;

/** Number of due times that a job remembers. A leader whose clock is ahead uses them up early. */
const MAX_DUE_TIMES = 16;

interface Schedule {
  readonly scheduled: boolean;
  readonly expression: string;
  readonly timeZone: string;
  readonly overlap: "forbid" | "allow" | "replace";
}

export function getJobSchedule({ spec }: Pick<ServiceRow, "spec">): Schedule {
  const { schedule = "", timeZone = "", overlap = "forbid" } = getServiceView(spec).options;
  return { scheduled: schedule !== "", expression: schedule, timeZone, overlap };
}

/**
 * Starts the next run of a scheduled job when it is due. If several runs were missed, only one is
 * started, for the latest of those times. No time gets a second run.
 */
export function planScheduledJobRun(draft: ServiceDraft): void {
  const schedule = getJobSchedule(draft.service);
  const { now } = draft.context;
  if (!schedule.scheduled) return;
  const job = draft.service.job ?? { iteration: 0, startedAt: draft.service.createdAt };
  const { startedAt, skippedAt = 0, dueTimes = [] } = job;
  const lastAt = Math.max(getScheduleBaseTime(startedAt, now), getScheduleBaseTime(skippedAt, now));
  const getNext = (after: number): number =>
    draft.context.nextRun(schedule, after) ?? Number.POSITIVE_INFINITY;
  const due = findLatestDueTime(getNext, lastAt, now);
  draft.scheduleReplan(getNext(due === undefined ? lastAt : now));
  if (due === undefined || dueTimes.includes(due)) return;
  const tasks = draft.slots().flatMap(([, slot]) => slot);
  const isLost = (task: TaskRow): boolean => draft.getFitness(task).kind === "lost";
  const skip = listBlockingRuns(draft.service, tasks, isLost).length > 0;
  const served = [...dueTimes, due].sort((a, b) => a - b).slice(-MAX_DUE_TIMES);
  draft.changeService({
    job: skip
      ? { ...job, skippedAt: now }
      : { ...buildNextRun(draft.service, tasks, now), dueTimes: served },
  });
}

/** Returns the unfinished runs, oldest first, if the overlap policy skips the next run for them. */
export function listBlockingRuns(
  service: ServiceRow,
  tasks: readonly TaskRow[],
  isLost: (task: TaskRow) => boolean,
): readonly number[] {
  // Do not count a global task on a lost node as active, because it would block all later runs.
  const active = tasks.filter((task) => isTaskLive(task) && !(task.slot === 0 && isLost(task)));
  const runs = new Set([
    ...active.map(({ jobIteration = 0 }) => jobIteration),
    ...listWaitingRuns(service, tasks).map(({ iteration }) => iteration),
  ]);
  const { overlap } = getJobSchedule(service);
  const limit = overlap === "allow" ? MAX_CONCURRENT_JOB_RUNS : 1;
  return overlap === "replace" || runs.size < limit ? [] : [...runs].sort((a, b) => a - b);
}
