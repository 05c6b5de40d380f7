import { isWithinWindow } from "../../lib/util/wall-time.ts";
import type { ClusterProblem, Rollout } from "../../model/index.ts";
import {
  findLatestFailure,
  findRolloutFailure,
  isOneOff,
  isTaskReady,
  listTaskFailures,
} from "../../model/workload/index.ts";
import { findUnmetDependency, hasSlotExhaustedRestarts, needsScheduling } from "../plan/index.ts";
import { getFailureDetails, listTaskFailureProblems } from "./failures.ts";
import { RECENT_ROLLBACK_WINDOW_MS, TASK_STARTUP_GRACE_PERIOD_MS } from "./limits.ts";
import { buildServiceProblem, type ServiceState } from "./service-state.ts";

/** Returns a service's problems. A symptom is reported only if no specific cause is known. */
export function listServiceProblems(state: ServiceState): readonly ClusterProblem[] {
  if (state.service.spec.Suspended === true || isOneOff(state.service.spec)) return [];
  const failedJob = findFailedJob(state);
  const failures = listTaskFailureProblems(state).filter(
    ({ Code }) => failedJob === undefined || Code !== "task-failed",
  );
  const blocked = findDependencyProblem(state) ?? findUnschedulable(state);
  const isExplained =
    blocked !== undefined ||
    failures.some(({ Code }) => Code === "crash-loop" || Code === "image-pull-failed");
  const unready = isExplained ? undefined : findUnready(state);
  const causes = [blocked, failedJob, ...failures, unready].filter((each) => each !== undefined);
  const missing = causes.length === 0 ? findMissingReplicas(state) : undefined;
  return [...causes, missing, findFailedUpdate(state)].filter((each) => each !== undefined);
}

function findDependencyProblem(state: ServiceState): ClusterProblem | undefined {
  const { view, service, slots, desired } = state;
  if (desired === 0 && service.spec.Mode.Replicated !== undefined) return undefined;
  const Message = findUnmetDependency(view, service, slots);
  if (Message === undefined) return undefined;
  // Report only a warning, because waiting for a dependency is normal during a deployment. A failed
  // dependency is reported separately.
  return buildServiceProblem(state, "dependency-unmet", { Message, Severity: "warning" });
}

function findUnschedulable(state: ServiceState): ClusterProblem | undefined {
  const pending = state.active.filter((task) => needsScheduling(task) && task.status.error !== "");
  const [task] = pending;
  if (task === undefined) return undefined;
  return buildServiceProblem(state, "unschedulable", {
    Message: task.status.error,
    Count: pending.length,
    At: task.createdAt,
    Excluded: task.reason?.excluded ?? {},
  });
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
  return buildServiceProblem(state, "job-failed", {
    ...(latest && getFailureDetails(latest)),
    Severity: "critical",
    Count: Math.max(1, failures.length),
  });
}

/** Finds started tasks that have stopped being ready, or that take too long to become ready. */
function findUnready(state: ServiceState): ClusterProblem | undefined {
  const unready = state.active.filter(({ status }) => {
    if (status.state !== "running") return status.cause === "unhealthy";
    const isOverdue = state.now - (status.startedAt ?? status.at) >= TASK_STARTUP_GRACE_PERIOD_MS;
    return status.ready === false && (status.readyChangedAt !== undefined || isOverdue);
  });
  const [task] = unready;
  if (task === undefined) return undefined;
  const { containers, readyChangedAt, startedAt, at } = task.status;
  const container = containers?.find(({ ready }) => !ready);
  return buildServiceProblem(state, "task-unready", {
    task,
    Message: container?.message ?? task.status.error,
    Count: unready.length,
    At: Math.round(readyChangedAt ?? startedAt ?? at),
    ...(container && { Container: container.name }),
  });
}

function findMissingReplicas(state: ServiceState): ClusterProblem | undefined {
  const { service, active, ready, desired, now } = state;
  if (ready >= desired) return undefined;
  const starting = active.filter((task) => !isTaskReady(task));
  const overdue = starting.find((task) => now - task.createdAt >= TASK_STARTUP_GRACE_PERIOD_MS);
  const isStarting = starting.length > 0 || now - service.updatedAt < TASK_STARTUP_GRACE_PERIOD_MS;
  if (overdue === undefined && isStarting) return undefined;
  const stopped = state.slots.find(hasSlotExhaustedRestarts)?.[0];
  // A replica is not missing if its task completed successfully and the restart policy forbids a
  // restart.
  if (overdue === undefined && stopped?.status.state === "complete") return undefined;
  const task = overdue ?? stopped;
  return buildServiceProblem(state, "replicas-missing", {
    Count: desired - ready,
    Message: overdue?.status.message ?? stopped?.reason?.message ?? "",
    ...(task && { task }),
  });
}

function findFailedUpdate(state: ServiceState): ClusterProblem | undefined {
  const { service, tasks, now } = state;
  const status = service.updateStatus;
  if (status === undefined || status.awaitsPromotion === true) return undefined;
  if (status.state === "updating" || status.state === "completed") return undefined;
  const failure = findRolloutFailure(service, tasks);
  const At = status.completedAt ?? status.startedAt;
  const details = {
    Message: failure?.message ?? status.message,
    At,
    ...(failure && { TaskID: failure.taskId }),
  };
  if (status.state === "paused") return buildServiceProblem(state, "update-paused", details);
  if (status.state === "rollback_paused")
    return buildServiceProblem(state, "rollback-paused", details);
  // Report a rollback only if the update failed, because users also roll back healthy versions.
  const hasFailed = failure !== undefined || service.versions[0]?.unhealthy === true;
  return hasFailed && isWithinWindow(At, RECENT_ROLLBACK_WINDOW_MS, now)
    ? buildServiceProblem(state, "update-rolled-back", details)
    : undefined;
}

const ROLLOUT_STATES: Readonly<Record<string, Rollout["State"]>> = {
  updating: "updating",
  rollback_started: "rolling-back",
};

/** Returns the progress of the service's update, or `undefined` if none is in progress. */
export function getRollout(state: ServiceState): Rollout | undefined {
  const { updateStatus: status, spec } = state.service;
  if (status === undefined) return undefined;
  const isCanary = status.state === "paused" && status.awaitsPromotion === true;
  const State = isCanary ? "awaiting-promotion" : ROLLOUT_STATES[status.state];
  if (State === undefined) return undefined;
  const current = state.running.filter(state.isCurrent);
  return {
    Service: spec.Name,
    State,
    StartedAt: status.startedAt,
    Desired: state.desired,
    Updated: current.filter(isTaskReady).length,
    Outdated: state.running.length - current.length,
  };
}
