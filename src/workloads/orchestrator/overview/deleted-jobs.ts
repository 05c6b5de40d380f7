import {
  type ClusterProblem,
  explain,
  getResource,
  iterateResources,
  toProblemText,
} from "../../../model/index.ts";
import {
  type Event,
  FAILED_JOB_DELETED_REASON,
  getWorkloadServiceName,
  JOB_SUCCEEDED_REASON,
} from "../../../model/kubernetes/index.ts";
import type { WorkloadStateView } from "../../../server/state/index.ts";
import { explainEvent } from "../kubernetes/events.ts";

/**
 * Finds the failed Jobs that their TTL or a history limit of 0 has deleted. Each is a problem until
 * its event is gone or a later run succeeds.
 */
export function* listDeletedJobFailures(
  view: WorkloadStateView,
): Generator<void, ClusterProblem[]> {
  const latest = new Map<string, { readonly object: Event; readonly updatedAt: number }>();
  for (const row of iterateResources(view.resources, "Event")) {
    yield;
    for (const subject of listSubjects(row.object))
      if (row.updatedAt >= (latest.get(subject)?.updatedAt ?? 0)) latest.set(subject, row);
  }
  const problems: ClusterProblem[] = [];
  for (const [resource, { object: event, updatedAt }] of latest) {
    yield;
    if (event.reason !== FAILED_JOB_DELETED_REASON || isSuperseded(view, event)) continue;
    const { namespace = "", name } = event.metadata;
    const command = `kubectl delete event -n ${namespace} ${name}`;
    problems.push({
      ...identify(view, event, resource),
      Code: "job-failed",
      Severity: "critical",
      Node: "",
      Namespace: namespace,
      Count: 1,
      ...toProblemText(explainEvent(event)),
      Remedies: [explain("fix-deleted-job", { command })],
      At: updatedAt,
      Deleted: true,
    });
  }
  return problems;
}

/** Returns the Jobs and CronJobs, as `Kind namespace/name`, whose outcome an event reports. */
function listSubjects({ reason, metadata, involvedObject }: Event): readonly string[] {
  if (reason !== FAILED_JOB_DELETED_REASON && reason !== JOB_SUCCEEDED_REASON) return [];
  const path = `${metadata.namespace}/${involvedObject?.name}`;
  if (reason === JOB_SUCCEEDED_REASON)
    return [`Job ${path}`, `CronJob ${path.replace(/-\d+$/, "")}`];
  return [`${involvedObject?.kind === "CronJob" ? "CronJob" : "Job"} ${path}`];
}

/** Reports whether the CronJob is gone or has succeeded since, or a new Job has taken the name. */
function isSuperseded(
  { resources }: WorkloadStateView,
  { metadata, involvedObject, lastTimestamp = "" }: Event,
): boolean {
  const { kind, name = "", uid } = involvedObject ?? {};
  if (kind !== "CronJob")
    return getResource(resources, "Job", metadata.namespace, name) !== undefined;
  const cronJob = getResource(resources, "CronJob", metadata.namespace, name)?.object;
  return (
    cronJob?.metadata.uid !== uid || (cronJob?.status?.lastSuccessfulTime ?? "") > lastTimestamp
  );
}

/** Uses the subject name from before the Job's deletion, so that the problem's ID is stable. */
function identify(
  view: WorkloadStateView,
  { metadata, involvedObject }: Event,
  Resource: string,
): Pick<ClusterProblem, "Service" | "Resource"> {
  const Service = getWorkloadServiceName(metadata.namespace ?? "", involvedObject?.name ?? "");
  const isOwnName = involvedObject?.kind === "Job" && view.idOf("services", Service) === undefined;
  return isOwnName ? { Service } : { Service: "", Resource };
}
