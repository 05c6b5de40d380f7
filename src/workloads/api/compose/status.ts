import { deepEqual } from "../../../lib/util/deep-equal.ts";
import { getTraits, readError, readMessage } from "../../../model/index.ts";
import {
  findRequestFailure,
  isTaskAwaitingHealth,
  isTaskReady,
  omitInertFields,
  type ServiceRow,
  type ServiceSpec,
  TASK_STATES,
  type TaskRow,
} from "../../../model/workload/index.ts";

export interface ServiceProgress {
  /**
   * - `blocked`: no node can run a task, or its node waits for something that the task needs.
   * - `started`: the containers of the current spec have started, or the first one of a rolling
   *   update has, but not all are ready.
   * - `completed`: all tasks have exited with status 0, and none will restart.
   * - `failed`: the service has given up, or its update has paused or rolled back.
   */
  readonly state: "pending" | "blocked" | "started" | "ready" | "completed" | "failed";
  /** The most recent error of a task, or the reason why the service is not progressing. */
  readonly detail: string;
  /** The newest task that exited without being stopped by the orchestrator. */
  readonly lastExit: TaskRow | undefined;
  /** Set if a task runs, but has used up the retries of its health check without passing it. */
  readonly isUnhealthy?: boolean;
  readonly hasFailedUpdate?: boolean;
}

function hasReached({ status }: TaskRow, state: TaskRow["status"]["state"]): boolean {
  return TASK_STATES.indexOf(status.state) >= TASK_STATES.indexOf(state);
}

export function isTaskLive(task: TaskRow): boolean {
  return !hasReached(task, "complete");
}

/** Reports whether a task has ended, and its restart policy allows no other task in its slot. */
export function isTaskAbandoned(task: TaskRow): boolean {
  return task.desiredState === "shutdown" && task.reason?.by === "policy";
}

/** Reports whether a task's container has run. A task can also fail while it is `starting`. */
export function hasContainerStarted({ status }: TaskRow): boolean {
  const { state, startedAt, containers, containerId } = status;
  if (startedAt !== undefined || state === "running" || state === "complete") return true;
  if (isTaskAwaitingHealth({ status })) return true;
  return containers?.some((one) => one.startedAt !== undefined) ?? containerId !== "";
}

/** Returns the reason why a task that has not started is waiting, or an empty string. */
function getWaitReason(task: TaskRow): string {
  if (hasReached(task, "running") || isTaskAwaitingHealth(task)) return "";
  const { error, containers = [] } = task.status;
  return error || containers.find(({ state }) => state === "waiting")?.message || "";
}

function getSlot({ serviceId, slot, nodeId }: TaskRow): string {
  return `${serviceId}.${slot || nodeId}`;
}

/** Returns the newest task of each slot, or of each node for a global service. */
export function listNewestTasks(tasks: readonly TaskRow[]): TaskRow[] {
  const oldestFirst = tasks.toSorted((a, b) => a.createIndex - b.createIndex);
  return [...new Map(oldestFirst.map((task) => [getSlot(task), task])).values()];
}

/** Summarizes the tasks of a service's current spec or job run. */
export function getServiceProgress(service: ServiceRow, all: readonly TaskRow[]): ServiceProgress {
  const { job, spec, updateStatus } = service;
  const tasks = all.filter(
    (task) =>
      task.serviceId === service.id &&
      task.desiredState !== "remove" &&
      (job === undefined ? isUpToDate(task, service) : task.jobIteration === job.iteration),
  );
  const [lastExit] = tasks
    .filter(({ status }) => ["complete", "failed", "rejected"].includes(status.state))
    // A sidecar can notice the end of its network before it receives the order to stop.
    .filter(
      (task) =>
        isTaskAbandoned(task) || getTraits(readError(task.status)).stoppedBy !== "network-owner",
    )
    .sort((a, b) => b.createIndex - a.createIndex);
  const newest = listNewestTasks(tasks);
  const blocked = newest.map(getWaitReason).find((reason) => reason !== "");
  const unhealthy = newest.find((task) => isTaskLive(task) && task.status.cause === "unhealthy");
  const detail = unhealthy?.status.error || lastExit?.status.error || blocked || "";
  const count = (predicate: (task: TaskRow) => boolean): number => newest.filter(predicate).length;
  const desired =
    spec.Mode.Replicated?.Replicas ??
    spec.Mode.ReplicatedJob?.TotalCompletions ??
    Math.max(newest.length, 1);
  const toProgress = (state: ServiceProgress["state"]): ServiceProgress => ({
    state,
    detail,
    lastExit,
    isUnhealthy: unhealthy !== undefined,
  });

  const isHeld = getTraits(readMessage(updateStatus)).holdsUpdate === true;
  if (updateStatus !== undefined && (updateStatus.awaitsPromotion || isHeld))
    return { state: "blocked", detail: updateStatus.message, lastExit };
  if (updateStatus?.state === "paused" && findRequestFailure(updateStatus) !== undefined)
    return { state: "failed", detail: updateStatus.message, lastExit, hasFailedUpdate: true };
  const hasOldTasks = all.some(
    (task) =>
      task.serviceId === service.id && task.desiredState === "running" && !tasks.includes(task),
  );
  const ready = count(isTaskReady);
  // One early exit pauses even an update that has replaced every task. The service may recover.
  const isRetrying = newest.some(
    (task) => (task.restarts?.count ?? 0) >= 2 && isTaskLive(task) && !hasContainerStarted(task),
  );
  if (updateStatus?.state.endsWith("paused") && (hasOldTasks || isRetrying))
    return {
      state: "failed",
      detail: `${updateStatus.message}: ${detail}`,
      lastExit,
      hasFailedUpdate: true,
    };
  if (
    count((task) => isTaskAbandoned(task) && ["failed", "rejected"].includes(task.status.state)) > 0
  )
    return toProgress("failed");
  const complete = count(
    (task) => task.status.state === "complete" && (job !== undefined || isTaskAbandoned(task)),
  );
  if (job?.failedAt !== undefined)
    return { ...toProgress("failed"), detail: detail || (newest[0]?.reason?.message ?? "") };
  if (complete >= desired) return toProgress("completed");
  const hasSurplus = ready > desired;
  if (job === undefined && ready + complete >= desired && !hasOldTasks && !hasSurplus)
    return toProgress("ready");
  // The earlier tasks of a blocked replica do not count. One on a node that is down still has the
  // state `running`.
  const blockedSlots = new Set(
    newest.filter((task) => getWaitReason(task) !== "" && !hasContainerStarted(task)).map(getSlot),
  );
  const started = listNewestTasks(
    tasks.filter((task) => task.status.state !== "shutdown" && hasContainerStarted(task)),
  ).filter((task) => !blockedSlots.has(getSlot(task)));
  // The first container is enough if the others may follow much later, or never.
  const startsTogether =
    spec.Mode.Replicated !== undefined &&
    !hasOldTasks &&
    blocked === undefined &&
    !newest.some(isTaskAbandoned);
  if (started.length >= (startsTogether ? desired : 1)) return toProgress("started");
  return blocked === undefined
    ? toProgress("pending")
    : { ...toProgress("blocked"), detail: blocked };
}

/** Describes the mismatch if a sidecar and the owner of its network differ in their replicas. */
export function describeUnpairedSidecar(
  { Mode, TaskTemplate: { NetworkOwner } }: ServiceSpec,
  all: readonly ServiceSpec[],
): string | undefined {
  const owner = NetworkOwner && all.find(({ Name }) => Name === NetworkOwner.Service);
  const own = Mode.Replicated?.Replicas;
  const wanted = owner?.Mode.Replicated?.Replicas;
  if (!own || !wanted || own === wanted) return undefined;
  return `it is scaled to ${own}, but shares the network of ${owner?.Name}, which is scaled to ${wanted}`;
}

function isUpToDate(task: TaskRow, service: ServiceRow): boolean {
  // Compare the specs as well as their indexes, because the index also changes for updates that do
  // not affect tasks, such as scaling.
  const withoutPlacement = ({ Placement: _placement, ...rest }: TaskRow["spec"]): object =>
    omitInertFields(rest);
  return (
    task.specIndex === service.specIndex ||
    deepEqual(withoutPlacement(task.spec), withoutPlacement(service.spec.TaskTemplate))
  );
}
