import type { ContainerStatus, Pod } from "../../../model/kubernetes/index.ts";
import type { TaskRow } from "../../../model/workload/index.ts";
import { type EventReport, recordEvent, recordWarning } from "./events.ts";
import { findCondition } from "./objects.ts";
import type { ReconcileContext } from "./reconcile-context.ts";

/** Container waiting reasons that are part of a normal startup. */
const ROUTINE_WAITS = ["ContainerCreating", "PodInitializing"];

/** Records an event for each notable difference between two versions of a pod. */
export function recordPodEvents(pass: ReconcileContext, before: Pod, after: Pod): void {
  const previous = new Map(listStatuses(before).map((status) => [status.name, status]));
  const reports = [
    describeScheduling(before, after),
    ...listStatuses(after).flatMap((status) =>
      describeContainer(previous.get(status.name), status),
    ),
  ];
  for (const report of reports) if (report !== undefined) recordEvent(pass, after, report);
}

/** Records why the running containers of a pod fail their probes. */
export function recordProbeFailures(pass: ReconcileContext, pod: Pod, { status }: TaskRow): void {
  for (const { name, state, ready, message } of status.containers ?? [])
    if (state === "running" && !ready && message)
      recordWarning(pass, pod, "Unhealthy", `Container ${name}: ${message}`);
}

function listStatuses({ status }: Pod): readonly ContainerStatus[] {
  return [...(status?.initContainerStatuses ?? []), ...(status?.containerStatuses ?? [])];
}

function describeScheduling(before: Pod, after: Pod): EventReport | undefined {
  const [was, is] = [before, after].map(({ status }) =>
    findCondition(status?.conditions, "PodScheduled"),
  );
  if (is === undefined || (was?.status === is.status && was.message === is.message))
    return undefined;
  if (is.reason === "SchedulingGated") return undefined;
  if (is.status === "False")
    return { type: "Warning", reason: "FailedScheduling", message: is.message ?? "" };
  const { namespace, name } = after.metadata;
  const message = `Assigned ${namespace}/${name} to ${after.spec.nodeName}`;
  return { type: "Normal", reason: "Scheduled", message };
}

function describeContainer(
  before: ContainerStatus | undefined,
  after: ContainerStatus,
): readonly EventReport[] {
  const { name, state, lastState, restartCount } = after;
  const reports: EventReport[] = [];
  const exit = lastState?.terminated;
  if (exit !== undefined && exit.finishedAt !== before?.lastState?.terminated?.finishedAt) {
    const message = `Container ${name} exited with status ${exit.exitCode}: ${exit.message?.trim() || exit.reason}`;
    const reason = exit.reason === "OOMKilled" ? "OOMKilled" : "Exited";
    reports.push({ type: "Warning", reason, message });
  }
  if (
    state?.running !== undefined &&
    (before?.state?.running === undefined || before.restartCount !== restartCount)
  )
    reports.push({ type: "Normal", reason: "Started", message: `Started container ${name}` });
  const { reason, message } = state?.waiting ?? {};
  if (
    reason !== undefined &&
    !ROUTINE_WAITS.includes(reason) &&
    reason !== before?.state?.waiting?.reason
  ) {
    const isBackoff = reason === "CrashLoopBackOff";
    reports.push({
      type: "Warning",
      reason: isBackoff ? "BackOff" : "Failed",
      message: isBackoff
        ? `Delaying the restart of container ${name}`
        : `Container ${name}: ${message ?? reason}`,
    });
  }
  return reports;
}
