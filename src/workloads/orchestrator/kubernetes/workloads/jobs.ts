import { getPeriodStart } from "../../../../lib/util/wall-time.ts";
import { explain, getResourceId } from "../../../../model/index.ts";
import {
  type Condition,
  FAILED_JOB_DELETED_REASON,
  formatTime,
  JOB_SUCCEEDED_REASON,
  type Job,
  type PodTemplateSpec,
  parseTime,
} from "../../../../model/kubernetes/index.ts";
import {
  getReplicaOrdinal,
  mapTaskContainers,
  type TaskRow,
  type TaskSpec,
} from "../../../../model/workload/index.ts";
import { hasJobTaskFailed, isTaskLive, isTaskTerminal } from "../../plan/index.ts";
import { deleteIfAdmitted } from "../admitted-deletions.ts";
import { explainJobFailure, recordEvent } from "../events.ts";
import { EVENT_TTL_MS } from "../limits.ts";
import {
  findCondition,
  findController,
  findJobOutcome,
  isTerminating,
  mergeConditions,
  omitZeroCounters,
  toConditionStatus,
} from "../objects.ts";
import { findService } from "../orphans.ts";
import { countPods, syncPods } from "../pods.ts";
import type { ReconcileContext } from "../reconcile-context.ts";
import type { Steps } from "../steps.ts";
import { getTemplateRevision } from "./template-revision.ts";
import { syncService } from "./workloads.ts";

const DEFAULT_BACKOFF_LIMIT = 6;

/**
 * Runs a Kubernetes Job as a Swarm replicated job, and deletes the finished Job when its TTL
 * expires.
 */
export function* reconcileJob(pass: ReconcileContext, job: Job): Steps {
  const { metadata, spec } = job;
  const { template, parallelism = 1, backoffLimit = DEFAULT_BACKOFF_LIMIT } = spec;
  const service = findService(pass, job);
  const stored = service?.spec.Mode.ReplicatedJob;
  // A Job that an earlier release started keeps its rules, so that an upgrade rewrites no service.
  const hasKubernetesRules = stored === undefined || stored.BackOff === true;
  // Keep the service's existing number of completions, because changing it would restart the job
  // run.
  const completions = stored?.TotalCompletions ?? spec.completions ?? Math.max(1, parallelism);
  const previous = findJobOutcome(job);
  const isIndexed = spec.completionMode === "Indexed";
  const isWorkQueue = hasKubernetesRules && spec.completions === undefined;
  const tasks = yield* syncService(pass, {
    object: job,
    pod: {
      template,
      revision: getTemplateRevision(template),
      instance: {
        Prefix: metadata.name,
        Suffix: "id",
        ...(isIndexed && { HostnamePrefix: metadata.name }),
      },
    },
    service: {
      Mode: {
        ReplicatedJob: {
          MaxConcurrent: Math.max(1, parallelism),
          TotalCompletions: completions,
          MaxFailures: backoffLimit,
          ...(hasKubernetesRules && { BackOff: true }),
          ...(isWorkQueue && { UntilSuccess: true }),
        },
      },
      Suspended: spec.suspend === true || parallelism === 0 || previous?.type === "Failed",
    },
    replace: "on-failure",
    adjust: (task) => (isIndexed ? withCompletionIndex(task) : task),
  });
  const live = yield* syncPods(pass, tasks, (task) => ({
    controller: job,
    template: isIndexed ? withIndexMetadata(template, task) : template,
  }));
  const succeeded = tasks.filter(({ status }) => status.state === "complete").length;
  const startTime =
    spec.suspend === true ? undefined : (job.status?.startTime ?? formatTime(pass.now));
  const hasFailed = service?.job?.failedAt !== undefined;
  // The other pods of a work queue may still be busy with their last items.
  const isComplete = isWorkQueue
    ? succeeded > 0 && !tasks.some(isTaskLive) && !hasFailed
    : succeeded >= completions;
  const outcome = previous ?? decideOutcome(pass, job, { isComplete, hasFailed, startTime });
  if (outcome !== undefined && previous === undefined) {
    const type = outcome.type === "Failed" ? "Warning" : "Normal";
    recordEvent(pass, job, { type, reason: outcome.reason ?? "", message: outcome.message ?? "" });
  }
  const conditions = buildConditions(job, outcome);
  const status = {
    ...mergeConditions(conditions, job.status, [], pass.now),
    ...(isIndexed && succeeded > 0 && { completedIndexes: formatCompletedIndexes(tasks) }),
    terminating: tasks.filter((task) => !isTaskLive(task) && !isTaskTerminal(task)).length,
    ...(startTime && { startTime }),
    ...(outcome?.type === "Complete" && {
      completionTime: job.status?.completionTime ?? formatTime(pass.now),
    }),
    ready: countPods(pass, live).readyReplicas,
    ...omitZeroCounters({
      active: live.length,
      succeeded: Math.max(succeeded, job.status?.succeeded ?? 0),
      failed: Math.max(tasks.filter(hasJobTaskFailed).length, job.status?.failed ?? 0),
    }),
  };
  pass.put({ ...job, status });
  expireJob(pass, { ...job, status });
}

function buildConditions(
  { spec, status }: Job,
  outcome: Condition | undefined,
): readonly Condition[] {
  const isSuspended = spec.suspend === true && outcome === undefined;
  const wasSuspended = findCondition(status?.conditions, "Suspended") !== undefined;
  const suspension = {
    type: "Suspended",
    status: toConditionStatus(isSuspended),
    reason: isSuspended ? "JobSuspended" : "JobResumed",
  };
  // Kubernetes announces each outcome with a condition of its own, for which clients may wait.
  const type = outcome?.type === "Complete" ? "SuccessCriteriaMet" : "FailureTarget";
  return [
    ...(isSuspended || wasSuspended ? [suspension] : []),
    ...(outcome === undefined ? [] : [{ ...outcome, type }, outcome]),
  ];
}

/** Lists the indexes that have succeeded, with three or more in a row as a range: `0,1,3-5`. */
function formatCompletedIndexes(tasks: readonly TaskRow[]): string {
  const done = new Set(
    tasks.filter(({ status }) => status.state === "complete").map(getReplicaOrdinal),
  );
  const firsts = [...done].filter((index) => !done.has(index - 1)).sort((a, b) => a - b);
  const runs = firsts.map((first) => {
    let last = first;
    while (done.has(last + 1)) last += 1;
    return last === first ? first : `${first}${last === first + 1 ? "," : "-"}${last}`;
  });
  return runs.join(",");
}

function withIndexMetadata(template: PodTemplateSpec, task: TaskRow): PodTemplateSpec {
  const index = { "batch.kubernetes.io/job-completion-index": String(getReplicaOrdinal(task)) };
  const { labels, annotations } = template.metadata ?? {};
  const metadata = { labels: { ...labels, ...index }, annotations: { ...annotations, ...index } };
  return { ...template, metadata };
}

function withCompletionIndex(task: TaskSpec): TaskSpec {
  return mapTaskContainers(task, (container) => ({
    ...container,
    EnvSources: [
      { Name: "JOB_COMPLETION_INDEX", Field: "ordinal" },
      ...(container.EnvSources ?? []),
    ],
  }));
}

function decideOutcome(
  pass: ReconcileContext,
  { spec }: Job,
  run: {
    readonly isComplete: boolean;
    readonly hasFailed: boolean;
    readonly startTime: string | undefined;
  },
): Condition | undefined {
  const fail = (reason: string, message: string): Condition => ({
    type: "Failed",
    status: "True",
    reason,
    message,
  });
  if (run.isComplete)
    return {
      type: "Complete",
      status: "True",
      reason: JOB_SUCCEEDED_REASON,
      message: "All pods have succeeded",
    };
  if (run.hasFailed) return fail("BackoffLimitExceeded", explain("job-backoff-limit").Text);
  if (run.startTime === undefined || spec.activeDeadlineSeconds === undefined) return undefined;
  const startedAt = getPeriodStart(parseTime(run.startTime), pass.now, pass.jumpedAt);
  const deadline = startedAt + spec.activeDeadlineSeconds * 1000;
  if (deadline <= pass.now) return fail("DeadlineExceeded", explain("job-deadline").Text);
  pass.scheduleAt(deadline);
  return undefined;
}

function expireJob(pass: ReconcileContext, job: Job): void {
  const finishedAt = findJobOutcome(job)?.lastTransitionTime;
  const ttlSeconds = job.spec.ttlSecondsAfterFinished;
  if (finishedAt === undefined || ttlSeconds === undefined) return;
  // Delete the Job only after its final status has been stored, so that waiting clients can observe
  // that status.
  const stored = pass.view.resources.get(getResourceId(job))?.object;
  const expiresAt =
    getPeriodStart(parseTime(finishedAt), pass.now, pass.jumpedAt) + ttlSeconds * 1000;
  if (expiresAt <= pass.now && stored?.kind === "Job" && findJobOutcome(stored) !== undefined)
    deleteFinishedJob(pass, job);
  else pass.scheduleAt(expiresAt);
}

/** Deletes a finished Job. A recent failure leaves an event, which the overview reports. */
export function deleteFinishedJob(pass: ReconcileContext, job: Job): void {
  if (isTerminating(job) || !deleteIfAdmitted(pass, job)) return;
  const { type, reason, message = "", lastTransitionTime = "" } = findJobOutcome(job) ?? {};
  const failedAt = parseTime(lastTransitionTime);
  if (type !== "Failed" || pass.now - failedAt >= EVENT_TTL_MS) return;
  const owner = findController(job);
  const cronJob = owner?.kind === "CronJob" ? pass.peek("CronJob", owner.name) : undefined;
  if (parseTime(cronJob?.status?.lastSuccessfulTime ?? "") >= failedAt) return;
  recordEvent(pass, cronJob ?? job, {
    type: "Warning",
    reason: FAILED_JOB_DELETED_REASON,
    message,
    explanation: explainJobFailure(reason),
  });
}
