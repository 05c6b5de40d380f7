// Reports a schedule that an unfinished run blocks, whichever front end has defined it.
import { crashOnBug } from "../../../lib/util/assert.ts";
import {
  type ClusterProblem,
  type Explanation,
  explain,
  getResource,
  toProblemText,
} from "../../../model/index.ts";
import { type CronJob, formatTime, parseTime } from "../../../model/kubernetes/index.ts";
import { isTaskNodeUnreachable, SERVICE_OPTION_LABELS } from "../../../model/workload/index.ts";
import type { WorkloadStateView } from "../../../server/state/index.ts";
import { getNextDueTime } from "../kubernetes/workloads/cron-schedule.ts";
import { getNextRunTime } from "../next-run.ts";
import { getJobSchedule, listBlockingRuns } from "../plan/index.ts";
import type { ServiceState } from "./service-state.ts";

/** How long a run may delay the next one. The policy `forbid` exists to allow some delay. */
const MAX_SCHEDULE_DELAY_MS = 15 * 60_000;

/** A schedule that starts no run until an earlier one has ended. */
interface WaitingSchedule {
  readonly lastStartAt: number;
  getDueTime(after: number): number | undefined;
  /** Names the unfinished run and the remedy, given the time of the first missed run. */
  describe(time: string): Explanation;
}

/** Returns the problem of a schedule whose next run is long overdue. */
export function findBlockedSchedule(
  schedule: WaitingSchedule | undefined,
  now: number,
): Pick<ClusterProblem, "Code" | "Message" | "Reason" | "Since"> | undefined {
  const Since = schedule?.getDueTime(schedule.lastStartAt);
  if (!schedule || Since === undefined || now - Since < MAX_SCHEDULE_DELAY_MS) return undefined;
  const reason = schedule.describe(formatTime(Since));
  return { Code: "schedule-blocked", ...toProblemText(reason), Since };
}

/** Returns the schedule of a Swarm or Compose job, if it waits for a run. */
export function findWaitingJob({
  view,
  service,
  tasks,
}: ServiceState): WaitingSchedule | undefined {
  const schedule = getJobSchedule(service);
  const { job, spec } = service;
  if (job === undefined || !schedule.scheduled || spec.Suspended === true) return undefined;
  const [run] = listBlockingRuns(service, tasks, (task) =>
    isTaskNodeUnreachable(task, view.nodes.get(task.nodeId)),
  );
  if (run === undefined) return undefined;
  const label = SERVICE_OPTION_LABELS.runTimeoutMs;
  return {
    lastStartAt: job.startedAt,
    getDueTime: (after) => getNextRunTime(schedule, after),
    describe: (time) => explain("run-blocks-schedule", { run, time, label }),
  };
}

/** Returns the schedule of a CronJob, if it waits for a run. */
export function findWaitingCronJob(
  view: WorkloadStateView,
  { metadata, spec, status }: CronJob,
): WaitingSchedule | undefined {
  if (spec.concurrencyPolicy !== "Forbid" || spec.suspend === true) return undefined;
  const { namespace, creationTimestamp } = metadata;
  const name = status?.active?.[0]?.name ?? "";
  const job = getResource(view.resources, "Job", namespace, name)?.object;
  if (job === undefined) return undefined;
  const command = `kubectl delete job -n ${namespace} ${name}`;
  return {
    lastStartAt: parseTime(job.metadata.creationTimestamp),
    getDueTime(after) {
      try {
        return getNextDueTime({ ...spec, origin: parseTime(creationTimestamp) }, after);
      } catch (error) {
        // The API rejects invalid schedules, but this server may not know the time zone.
        crashOnBug(error);
        return undefined;
      }
    },
    describe: (time) => explain("schedule-blocked", { name, time, command }),
  };
}
