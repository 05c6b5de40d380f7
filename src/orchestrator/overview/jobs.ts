import { type ClusterProblem, getResource } from "../../model/index.ts";
import { type CronJob, type Job, parseTime } from "../../model/kubernetes/index.ts";
import { findLatestFailure, listTaskFailures } from "../../model/workload/index.ts";
import { findCondition, findController } from "../kubernetes/objects.ts";
import { hasSlotExhaustedRestarts } from "../plan/index.ts";
import { getFailureDetails, listTaskFailureProblems } from "./failures.ts";
import { buildServiceProblem, type ServiceState } from "./service-state.ts";

/**
 * Returns the failure of a job, or else the failures of its tasks. All runs of a CronJob report
 * them under the CronJob's name, so that a receiver is not notified again of each run.
 */
export function listJobFailures(state: ServiceState): readonly ClusterProblem[] {
  const job = findKubernetesJob(state);
  const cronJob = job && findCronJob(state, job);
  const problems = listRunFailures(state, job, cronJob);
  if (cronJob === undefined) return problems;
  const Resource = `CronJob ${cronJob.metadata.namespace}/${cronJob.metadata.name}`;
  return problems.map((problem) => ({ ...problem, Resource }));
}

function listRunFailures(
  state: ServiceState,
  job: Job | undefined,
  cronJob: CronJob | undefined,
): readonly ClusterProblem[] {
  const problem = findFailedJob(state);
  const failed = findCondition(job?.status?.conditions, "Failed");
  if (job === undefined || failed === undefined) {
    if (state.service.spec.Suspended === true) return [];
    return problem === undefined ? listTaskFailureProblems(state) : [problem];
  }
  // The controller suspends the service of a failed Job. Only the Job records a missed deadline.
  const At = parseTime(failed.lastTransitionTime ?? job.metadata.creationTimestamp);
  const succeededAt = cronJob?.status?.lastSuccessfulTime;
  if (succeededAt !== undefined && parseTime(succeededAt) >= At) return [];
  const Message = problem?.Message || (failed.message ?? "");
  const known = problem ?? buildServiceProblem(state, "job-failed", { Severity: "critical" });
  return [{ ...known, Message, At }];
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

function findFailedJob(state: ServiceState): ClusterProblem | undefined {
  const { job } = state.service;
  if (job === undefined) return undefined;
  const slots = state.slots.map((slot) => slot.filter(state.isCurrent));
  const failures = slots
    .filter((slot) => job.failedAt !== undefined || hasSlotExhaustedRestarts(slot))
    .filter((slot) => !slot.some(({ status }) => status.state === "complete"))
    .flatMap((slot) => slot.flatMap(listTaskFailures));
  const latest = findLatestFailure(failures);
  if (latest === undefined && job.failedAt === undefined) return undefined;
  const code = latest?.cause === "out-of-memory" ? "out-of-memory" : "job-failed";
  return buildServiceProblem(state, code, {
    ...(latest && getFailureDetails(latest)),
    Severity: "critical",
    Count: Math.max(1, failures.length),
  });
}
