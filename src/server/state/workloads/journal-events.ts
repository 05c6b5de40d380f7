import {
  type DeploymentChange,
  type Explanation,
  encodeMessage,
  type JournalPayload,
  readError,
  readMessage,
  shortenExplanation,
} from "../../../model/index.ts";
import {
  getExpectedWait,
  listTaskFailures,
  type ServiceRow,
  type TaskFailure,
  type TaskRow,
} from "../../../model/workload/index.ts";
import { MAX_EVENT_OUTPUT_LENGTH } from "../limits.ts";

/**
 * Returns the journal events for a service change, such as a user edit, autoscaling or a new update
 * state. Internal changes by the leader produce no events.
 */
export function listServiceEvents(
  before: ServiceRow | undefined,
  after: ServiceRow | undefined,
): readonly JournalPayload[] {
  const service = (after ?? before)?.spec.Name ?? "";
  const deployment = (change: DeploymentChange, reason?: Explanation): JournalPayload => ({
    kind: "deployment",
    service,
    change,
    ...encodeMessage(reason),
  });
  if (before === undefined || after === undefined)
    return [deployment(after === undefined ? "removed" : "created")];
  const scaling = listScaleEvents(before, after);
  const { updateStatus } = after;
  if (updateStatus !== undefined && updateStatus.state !== before.updateStatus?.state)
    return [...scaling, deployment(updateStatus.state, readMessage(updateStatus))];
  // Scaling changes the spec, but does not create a version.
  const isChanged =
    after.versions[0]?.number !== before.versions[0]?.number ||
    (after.specIndex !== before.specIndex && scaling.length === 0);
  return isChanged ? [...scaling, deployment("changed")] : scaling;
}

function listScaleEvents(before: ServiceRow, after: ServiceRow): readonly JournalPayload[] {
  const from = before.spec.Mode.Replicated?.Replicas;
  const to = after.spec.Mode.Replicated?.Replicas;
  if (from === undefined || to === undefined || from === to) return [];
  const decision = after.lastAutoscale;
  const isAutomatic = decision !== undefined && decision.at !== before.lastAutoscale?.at;
  const message = isAutomatic ? decision.reason : "";
  const code = isAutomatic && decision.reasonCode && { messageCode: decision.reasonCode };
  return [{ kind: "scale", service: after.spec.Name, from, to, isAutomatic, message, ...code }];
}

type TaskEvent = Extract<JournalPayload, { readonly kind: "task" }>;

/** Returns one event for each new failure in a task's status. */
export function listTaskEvents(
  before: TaskRow | undefined,
  after: TaskRow | undefined,
): readonly JournalPayload[] {
  if (after === undefined) return [];
  if (isUnschedulable(after) && !isUnschedulable(before))
    return [buildTaskEvent(after, "unschedulable", { reason: readError(after.status) })];
  const failures = listTaskFailures(after);
  if (before === undefined || failures.length === 0) return [];
  if (before.status.state === "failed" || before.status.state === "rejected") return [];
  const known = listTaskFailures(before);
  const isKnown = ({ container, at }: TaskFailure): boolean =>
    known.some((old) => old.container === container && old.at === at);
  return failures
    .filter((failure) => !isKnown(failure))
    .map(({ cause, ...details }) =>
      buildTaskEvent(after, cause === "image-pull-failed" ? "rejected" : cause, details),
    );
}

function isUnschedulable(task: TaskRow | undefined): boolean {
  return task?.status.state === "pending" && getExpectedWait(task) === undefined;
}

function buildTaskEvent(
  task: TaskRow,
  change: TaskEvent["change"],
  { container = "", isPreviousRun = false, exitCode, reason }: Partial<TaskFailure>,
): TaskEvent {
  return {
    kind: "task",
    service: task.serviceName,
    specIndex: task.specIndex,
    change,
    taskId: task.id,
    node: task.nodeId,
    container,
    isPreviousRun,
    exitCode,
    ...encodeMessage(reason && shortenExplanation(reason, MAX_EVENT_OUTPUT_LENGTH)),
  };
}
