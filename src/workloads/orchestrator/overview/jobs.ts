import { type ClusterProblem, getResource, quote, toProblemText } from "../../../model/index.ts";
import { type CronJob, type Job, parseTime } from "../../../model/kubernetes/index.ts";
import {
  findLatestFailure,
  listTaskFailures,
  type TaskFailure,
} from "../../../model/workload/index.ts";
import { explainJobFailure } from "../kubernetes/events.ts";
import { findCondition, findController } from "../kubernetes/objects.ts";
import {
  findRunEnd,
  findUnresolvedFailure,
  getJobSchedule,
  hasSlotExhaustedRestarts,
  isIncomplete,
  listRecordedRuns,
} from "../plan/index.ts";
import { getFailureDetails, listTaskFailureProblems } from "./failures.ts";
import { buildServiceProblem, type ServiceState } from "./service-state.ts";

/**
 * Reports the problems of a CronJob's run under the CronJob's name, so that they do not end and
 * start again with each run.
 */
export function attributeToCronJob(
  state: ServiceState,
  problems: readonly ClusterProblem[],
): readonly ClusterProblem[] {
  const job = findKubernetesJob(state);
  const cronJob = job && findCronJob(state, job);
  if (cronJob === undefined) return problems;
  const Resource = `CronJob ${cronJob.metadata.namespace}/${cronJob.metadata.name}`;
  return problems.map((problem) => ({ ...problem, Resource }));
}

/** Reports whether a job runs again after a failed run, so that its outcome is still unknown. */
export function isRepeatingFailedRun({ service, active, slots, isCurrent }: ServiceState): boolean {
  if (service.job === undefined || active.length === 0) return false;
  return slots.some((slot) => slot.find((task) => !isCurrent(task))?.status.state === "failed");
}

/**
 * Returns the failure of a job, or else the failures of its tasks. The failed run of a schedule
 * remains a problem until a later run succeeds.
 */
export function listJobFailures(state: ServiceState): readonly ClusterProblem[] {
  const job = findKubernetesJob(state);
  const problem = findFailedRun(state) ?? findFailedJob(state);
  const failed = findCondition(job?.status?.conditions, "Failed");
  if (job === undefined || failed === undefined) {
    if (state.service.spec.Suspended === true) return [];
    return problem === undefined ? listTaskFailureProblems(state) : [problem];
  }
  // The controller suspends the service of a failed Job. Only the Job records a missed deadline.
  const At = parseTime(failed.lastTransitionTime ?? job.metadata.creationTimestamp);
  const succeededAt = findCronJob(state, job)?.status?.lastSuccessfulTime;
  if (succeededAt !== undefined && parseTime(succeededAt) >= At) return [];
  const reason = problem?.Reason ?? explainJobFailure(failed.reason) ?? quote(failed.message ?? "");
  const known = problem ?? buildServiceProblem(state, "job-failed", { Severity: "critical" });
  return [{ ...known, ...toProblemText(reason), At }];
}

function findKubernetesJob({ view, service }: ServiceState): Job | undefined {
  const { Owner, Namespace } = service.spec;
  if (Owner?.Kind !== "Job") return undefined;
  const job = getResource(view.resources, "Job", Namespace, Owner.Name)?.object;
  return job?.metadata.uid === Owner.Uid ? job : undefined;
}

function findCronJob({ view }: ServiceState, job: Job): CronJob | undefined {
  const owner = findController(job);
  if (owner?.kind !== "CronJob") return undefined;
  return getResource(view.resources, "CronJob", job.metadata.namespace, owner.name)?.object;
}

function findFailedRun(state: ServiceState): ClusterProblem | undefined {
  const { service, tasks } = state;
  if (!getJobSchedule(service).scheduled) return undefined;
  const run = findUnresolvedFailure(listRecordedRuns(service, tasks));
  if (run === undefined) return undefined;
  const failures = run.slots.filter(isIncomplete).flat().flatMap(listTaskFailures);
  if (run.result === "failed" && failures.length > 0) return describeFailedJob(state, failures);
  // The run has timed out, or has lost its node.
  const end = findRunEnd(run);
  return buildServiceProblem(state, "job-failed", {
    ...(end && { task: end.task, At: end.at, ...toProblemText(end.reason) }),
    Severity: "critical",
  });
}

function findFailedJob(state: ServiceState): ClusterProblem | undefined {
  const { job } = state.service;
  if (job === undefined) return undefined;
  const slots = state.slots.map((slot) => slot.filter(state.isCurrent));
  const failures = slots
    .filter((slot) => job.failedAt !== undefined || hasSlotExhaustedRestarts(slot))
    .filter(isIncomplete)
    .flatMap((slot) => slot.flatMap(listTaskFailures));
  if (failures.length === 0 && job.failedAt === undefined) return undefined;
  return describeFailedJob(state, failures);
}

function describeFailedJob(state: ServiceState, failures: readonly TaskFailure[]): ClusterProblem {
  const latest = findLatestFailure(failures);
  const code = latest?.cause === "out-of-memory" ? "out-of-memory" : "job-failed";
  return buildServiceProblem(state, code, {
    ...(latest && getFailureDetails(latest)),
    Severity: "critical",
    Count: Math.max(1, failures.length),
  });
}
