import { isWithinWindow } from "../../lib/util/wall-time.ts";
import type { ClusterProblem, ProblemCode } from "../../model/index.ts";
import {
  type ContainerStatus,
  findLatestFailure,
  getContainerName,
  listContainers,
  listTaskFailures,
  type TaskFailure,
  type TaskRow,
} from "../../model/workload/index.ts";
import {
  hasSlotExhaustedRestarts,
  isRunning,
  isTaskTerminal,
  shouldTaskRun,
} from "../plan/index.ts";
import {
  CRASH_LOOP_FAILURE_THRESHOLD,
  CRASH_LOOP_RESET_AFTER_MS,
  RECENT_FAILURE_WINDOW_MS,
} from "./limits.ts";
import { buildServiceProblem, type ServiceState } from "./service-state.ts";

const PROBLEM_CODES: Readonly<Record<TaskFailure["cause"], ProblemCode>> = {
  "out-of-memory": "out-of-memory",
  "image-pull-failed": "image-pull-failed",
  unhealthy: "task-unhealthy",
  rejected: "task-failed",
  failed: "task-failed",
};

/** Returns one problem for each kind of recent failure, and one for replicas in a crash loop. */
export function listTaskFailureProblems(state: ServiceState): readonly ClusterProblem[] {
  const slots = state.slots.map((tasks) => ({ tasks, failures: listSlotFailures(state, tasks) }));
  const looping = slots.filter(({ tasks, failures }) => isCrashLoop(tasks, failures, state.now));
  const failures = slots.flatMap((slot) => slot.failures);
  const problems = [...new Set(Object.values(PROBLEM_CODES))].flatMap((code) => {
    // Omit `task-failed` if a crash loop is reported, because the crash loop covers those failures.
    if (code === "task-failed" && looping.length > 0) return [];
    const matching = failures.filter(({ cause }) => PROBLEM_CODES[cause] === code);
    const latest = findLatestFailure(matching);
    if (latest === undefined) return [];
    return [
      buildServiceProblem(state, code, { ...getFailureDetails(latest), Count: matching.length }),
    ];
  });
  const [first] = looping;
  if (first === undefined) return problems;
  const latest = findLatestFailure(looping.flatMap((slot) => slot.failures));
  // A crash loop may have no recorded failure, because the program can keep exiting with code 0.
  const task = first.tasks.find(isTaskTerminal) ?? first.tasks[0];
  const details = latest === undefined ? task && { task } : getFailureDetails(latest);
  const Count = looping.reduce((sum, slot) => sum + countRestarts(slot.tasks), 0);
  return [...problems, buildServiceProblem(state, "crash-loop", { ...details, Count })];
}

/**
 * Returns a slot's recent failures, and any older failures from which the slot cannot recover
 * without intervention.
 */
function listSlotFailures(state: ServiceState, slot: readonly TaskRow[]): readonly TaskFailure[] {
  const failures = slot.flatMap(listTaskFailures);
  if (failures.length === 0) return failures;
  const isExhausted = hasSlotExhaustedRestarts(slot) && state.service.job === undefined;
  const hasStarted = slot.some((task) => shouldTaskRun(task) && isRunning(task));
  return failures.filter(({ task, cause, at, isOngoing }) => {
    if (task.desiredState === "remove" || !(shouldTaskRun(task) || state.isCurrent(task)))
      return false;
    if (isOngoing || isExhausted) return true;
    const isResolved = hasStarted && isCreationFailure(cause);
    return !isResolved && isWithinWindow(at, RECENT_FAILURE_WINDOW_MS, state.now);
  });
}

function isCreationFailure(cause: TaskFailure["cause"]): boolean {
  return cause === "image-pull-failed" || cause === "rejected";
}

function isCrashLoop(
  slot: readonly TaskRow[],
  failures: readonly TaskFailure[],
  now: number,
): boolean {
  const task = slot.find(shouldTaskRun);
  if (task === undefined || task.status.state === "complete") return false;
  if (task.status.containers?.some((each) => isContainerLooping(each, now))) return true;
  if (isRunning(task) && now - (task.status.startedAt ?? now) >= CRASH_LOOP_RESET_AFTER_MS)
    return false;
  const latest = findLatestFailure(failures);
  if (latest !== undefined && isCreationFailure(latest.cause)) return false;
  const failedTasks = new Set(failures.map((failure) => failure.task)).size;
  return Math.max(failedTasks, task.restarts?.inRow ?? 0) >= CRASH_LOOP_FAILURE_THRESHOLD;
}

function isContainerLooping(container: ContainerStatus, now: number): boolean {
  const { state, reason, restarts, lastExit, startedAt = now } = container;
  if (state === "exited" || lastExit === undefined) return false;
  if (reason === "backoff") return true;
  const exits = state === "waiting" ? restarts + 1 : restarts;
  const wasShort = lastExit.finishedAt - lastExit.startedAt < CRASH_LOOP_RESET_AFTER_MS;
  const isStable = state === "running" && now - startedAt >= CRASH_LOOP_RESET_AFTER_MS;
  // Report a crash loop from the second exit on, which is when the restart backoff begins. The
  // problem then stays visible while the container briefly runs between restart delays.
  return exits >= 2 && wasShort && !isStable;
}

function countRestarts(slot: readonly TaskRow[]): number {
  const task = slot.find(shouldTaskRun);
  const inPlace = task?.status.containers?.reduce((sum, { restarts }) => sum + restarts, 0) ?? 0;
  return inPlace + (task?.restarts?.count ?? 0);
}

/** Returns the fields that describe a failure in a problem. */
export function getFailureDetails(
  failure: TaskFailure,
): Partial<ClusterProblem> & { readonly task: TaskRow } {
  const { task, cause, container, at, exitCode, message } = failure;
  const spec =
    listContainers(task.spec).find((each) => getContainerName(each) === container) ??
    task.spec.ContainerSpec;
  const limit = spec?.Limits?.MemoryBytes ?? task.spec.Resources?.Limits?.MemoryBytes ?? 0;
  return {
    task,
    Message: message,
    At: Math.round(at),
    ...(container !== "" && { Container: container }),
    ...(failure.isPreviousRun === true && { PreviousRun: true }),
    ...(exitCode !== undefined && { ExitCode: exitCode }),
    ...(cause === "out-of-memory" && limit > 0 && { MemoryBytes: limit }),
    ...(cause === "image-pull-failed" && { Image: spec?.Image ?? "" }),
  };
}
