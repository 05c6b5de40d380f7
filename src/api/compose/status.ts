import { deepEqual } from "../../lib/util/deep-equal.ts";
import { type ServiceRow, TASK_STATES, type TaskRow } from "../../model/workload/index.ts";

export interface ServiceProgress {
  /**
   * - `blocked`: no node can run a task, or its node waits for something that the task needs.
   * - `started`: a container of the current spec has started, but not all are ready.
   * - `completed`: all tasks have exited with status 0, and none will restart.
   * - `failed`: the service has given up, or its update has paused or rolled back.
   */
  readonly state: "pending" | "blocked" | "started" | "ready" | "completed" | "failed";
  /** The most recent error of a task, or the reason why the service is not progressing. */
  readonly detail: string;
  /** The newest task that exited without being stopped by the orchestrator. */
  readonly lastExit: TaskRow | undefined;
}

function hasReached({ status }: TaskRow, state: TaskRow["status"]["state"]): boolean {
  return TASK_STATES.indexOf(status.state) >= TASK_STATES.indexOf(state);
}

export function isTaskLive(task: TaskRow): boolean {
  return !hasReached(task, "complete");
}

/** Reports whether a task's container has run. A task can also fail while it is `starting`. */
export function hasContainerStarted({ status }: TaskRow): boolean {
  const { state, startedAt, containers, containerId } = status;
  if (startedAt !== undefined || state === "running" || state === "complete") return true;
  return containers?.some((one) => one.startedAt !== undefined) ?? containerId !== "";
}

/** Returns the reason why a task that has not started is waiting, or an empty string. */
function getWaitReason(task: TaskRow): string {
  if (hasReached(task, "running")) return "";
  const { error, containers = [] } = task.status;
  return error || containers.find(({ state }) => state === "waiting")?.message || "";
}

/** Returns the newest task of each slot, or of each node for a global service. */
export function listNewestTasks(tasks: readonly TaskRow[]): TaskRow[] {
  const oldestFirst = tasks.toSorted((a, b) => a.createIndex - b.createIndex);
  const getSlot = ({ serviceId, slot, nodeId }: TaskRow): string =>
    `${serviceId}.${slot || nodeId}`;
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
    .sort((a, b) => b.createIndex - a.createIndex);
  const newest = listNewestTasks(tasks);
  const blocked = newest.map(getWaitReason).find((reason) => reason !== "");
  const detail = lastExit?.status.error || blocked || "";
  const count = (predicate: (task: TaskRow) => boolean): number => newest.filter(predicate).length;
  const desired =
    spec.Mode.Replicated?.Replicas ??
    spec.Mode.ReplicatedJob?.TotalCompletions ??
    Math.max(newest.length, 1);
  const toProgress = (state: ServiceProgress["state"]): ServiceProgress => ({
    state,
    detail,
    lastExit,
  });

  if (updateStatus?.awaitsPromotion)
    return { state: "blocked", detail: updateStatus.message, lastExit };
  if (updateStatus?.state === "paused" || updateStatus?.state === "rollback_paused")
    return { state: "failed", detail: `${updateStatus.message}: ${detail}`, lastExit };
  // The planner shuts down a task and creates its replacement in the same commit. So if a slot's
  // newest task is shut down, the task will not be replaced.
  const isAbandoned = (task: TaskRow): boolean =>
    !isTaskLive(task) && task.desiredState === "shutdown";
  if (count((task) => isAbandoned(task) && ["failed", "rejected"].includes(task.status.state)) > 0)
    return toProgress("failed");
  const complete = count(
    (task) => task.status.state === "complete" && (job !== undefined || isAbandoned(task)),
  );
  if (complete >= desired) return toProgress("completed");
  const ready = count(({ status }) => status.state === "running" && status.ready !== false);
  const hasOldTasks = all.some(
    (task) =>
      task.serviceId === service.id && task.desiredState === "running" && !tasks.includes(task),
  );
  if (job === undefined && ready + complete >= desired && !hasOldTasks) return toProgress("ready");
  const hasStarted = tasks.some(
    (task) => task.status.state !== "shutdown" && hasContainerStarted(task),
  );
  if (hasStarted) return toProgress("started");
  return toProgress(blocked === undefined ? "pending" : "blocked");
}

function isUpToDate(task: TaskRow, service: ServiceRow): boolean {
  // Compare the specs as well as their indexes, because the index also changes for updates that do
  // not affect tasks, such as scaling.
  const withoutPlacement = ({ Placement: _placement, ...rest }: TaskRow["spec"]): object => rest;
  return (
    task.specIndex === service.specIndex ||
    deepEqual(withoutPlacement(task.spec), withoutPlacement(service.spec.TaskTemplate))
  );
}
