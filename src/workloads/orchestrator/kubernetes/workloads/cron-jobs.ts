import { crashOnBug } from "../../../../lib/util/assert.ts";
import { findLatestDueTime, getScheduleBaseTime } from "../../../../lib/util/wall-time.ts";
import {
  type CronJob,
  formatTime,
  type Job,
  parseTime,
} from "../../../../model/kubernetes/index.ts";
import { getSchemaForKind, normalizeObject } from "../../../../model/kubernetes/schema/index.ts";
import { admitDeletion, deleteIfAdmitted } from "../admitted-deletions.ts";
import { clearCreationFailures, recordEvent, reportQuotaRefusal } from "../events.ts";
import { isNamespaceTerminating } from "../garbage.ts";
import { MAX_CRON_LOOKBACK_MS } from "../limits.ts";
import { findJobOutcome, toControllerReference } from "../objects.ts";
import { admitCreation } from "../quotas/resource-quotas.ts";
import type { ReconcileContext } from "../reconcile-context.ts";
import { withJobSelector } from "../registry/prepare.ts";
import type { Steps } from "../steps.ts";
import { getNextDueTime } from "./cron-schedule.ts";
import { deleteFinishedJob } from "./jobs.ts";

const MINUTE_MS = 60_000;
const SCHEDULED_TIME_ANNOTATION = "batch.kubernetes.io/cronjob-scheduled-timestamp";
/** `kubectl create job --from` sets this annotation. */
const INSTANTIATE_ANNOTATION = "cronjob.kubernetes.io/instantiate";

/**
 * Creates a Job for a CronJob's most recent scheduled time, and prunes the CronJob's finished Jobs.
 */
export function* reconcileCronJob(pass: ReconcileContext, cronJob: CronJob): Steps {
  const { metadata, spec } = cronJob;
  const jobs = (yield* pass.listControlled("Job", cronJob)).sort(
    (a, b) => parseTime(b.metadata.creationTimestamp) - parseTime(a.metadata.creationTimestamp),
  );
  const listByOutcome = (type: string | undefined): Job[] =>
    jobs.filter((job) => findJobOutcome(job)?.type === type);
  const succeeded = listByOutcome("Complete");
  for (const job of succeeded.slice(spec.successfulJobsHistoryLimit)) deleteIfAdmitted(pass, job);
  // With a history, a newer failed Job remains to report the failure.
  const deleteFailed = spec.failedJobsHistoryLimit === 0 ? deleteFinishedJob : deleteIfAdmitted;
  for (const job of listByOutcome("Failed").slice(spec.failedJobsHistoryLimit))
    deleteFailed(pass, job);

  let active = listByOutcome(undefined).filter((job) => isScheduledRun(job, cronJob));
  const dueAt =
    spec.suspend || isNamespaceTerminating(pass) ? undefined : findDueTime(pass, cronJob);
  const starts =
    dueAt !== undefined && (spec.concurrencyPolicy !== "Forbid" || active.length === 0);
  // The name is derived from the due time, so a new leader cannot start the same run again.
  const name = `${metadata.name}-${Math.floor((dueAt ?? 0) / MINUTE_MS)}`;
  const hasStarted =
    dueAt !== undefined &&
    (jobs.some((job) => job.metadata.name === name) || pass.get("Job", name) !== undefined);
  if (starts) {
    const replaced =
      spec.concurrencyPolicy === "Replace"
        ? active.filter((job) => job.metadata.name !== name)
        : [];
    // A running Job is deleted only once the quota has admitted its successor.
    if (hasStarted)
      active = active.filter((job) => !(replaced.includes(job) && deleteIfAdmitted(pass, job)));
    else if (replaced.every((job) => admitDeletion(pass, job)))
      yield* createJob(pass, cronJob, { name, dueAt });
  }
  if (hasStarted || spec.suspend) clearCreationFailures(pass, cronJob);
  // Record the run only once its Job is stored, or a run that the quota refuses would be lost.
  const lastScheduleTime = hasStarted ? formatTime(dueAt) : cronJob.status?.lastScheduleTime;
  const isDueRun = (job: Job): boolean =>
    job.metadata.annotations?.[SCHEDULED_TIME_ANNOTATION] === lastScheduleTime;
  // Record the event only after the Job is stored, because the quota can admit the event and refuse
  // the larger Job.
  if (hasStarted && jobs.some(isDueRun))
    recordEvent(pass, cronJob, {
      type: "Normal",
      reason: "SuccessfulCreate",
      message: `Created job ${name}`,
    });
  const lastSuccessfulTime =
    succeeded[0]?.status?.completionTime ?? cronJob.status?.lastSuccessfulTime;
  const references = active.map(({ apiVersion, kind, metadata: { name, uid } }) => ({
    apiVersion,
    kind,
    namespace: pass.namespace,
    name,
    uid,
  }));
  const status = {
    ...(references.length > 0 && { active: references }),
    ...(lastScheduleTime && { lastScheduleTime }),
    ...(lastSuccessfulTime && { lastSuccessfulTime }),
  };
  pass.put({ ...cronJob, status });
}

/** Reports whether the controller started a Job. Only such Jobs follow the concurrency policy. */
function isScheduledRun({ metadata: { name, annotations } }: Job, { metadata }: CronJob): boolean {
  return (
    name.replace(/-\d+$/, "") === metadata.name &&
    annotations?.[INSTANTIATE_ANNOTATION] === undefined
  );
}

/**
 * Returns the most recent time at which the CronJob was due but has not run yet. Also schedules a
 * reconciliation for the next due time.
 */
function findDueTime(
  pass: ReconcileContext,
  { metadata, spec, status }: CronJob,
): number | undefined {
  const schedule = { ...spec, origin: parseTime(metadata.creationTimestamp) };
  const getNext = (after: number): number => {
    try {
      return getNextDueTime(schedule, after) ?? Number.POSITIVE_INFINITY;
    } catch (error) {
      // The API rejects invalid schedules, but this server may not know the time zone.
      crashOnBug(error);
      return Number.POSITIVE_INFINITY;
    }
  };
  pass.scheduleAt(getNext(pass.now));
  const lookbackMs = Math.min(
    MAX_CRON_LOOKBACK_MS,
    (spec.startingDeadlineSeconds ?? Number.POSITIVE_INFINITY) * 1000,
  );
  const after = Math.max(
    getScheduleBaseTime(
      parseTime(status?.lastScheduleTime ?? metadata.creationTimestamp),
      pass.now,
    ),
    pass.now - lookbackMs,
  );
  return findLatestDueTime(getNext, after, pass.now);
}

function* createJob(
  pass: ReconcileContext,
  cronJob: CronJob,
  { name, dueAt }: { readonly name: string; readonly dueAt: number },
): Steps {
  const { metadata, spec } = cronJob.spec.jobTemplate;
  const header = pass.getOrCreate("Job", name, {
    ...(metadata?.labels && { labels: metadata.labels }),
    annotations: { ...metadata?.annotations, [SCHEDULED_TIME_ANNOTATION]: formatTime(dueAt) },
    generation: 1,
    ownerReferences: [toControllerReference(cronJob)],
  });
  const defaulted: object = normalizeObject(
    { ...header, spec },
    getSchemaForKind(header.apiVersion, "Job"),
  );
  const job = withJobSelector(defaulted as Job);
  if (yield* admitCreation(pass, cronJob, job)) pass.put(job);
  reportQuotaRefusal(pass, cronJob);
}
