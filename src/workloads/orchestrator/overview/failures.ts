import { isWithinWindow } from "../../../lib/util/wall-time.ts";
import {
  type ClusterProblem,
  getTraits,
  type ProblemCode,
  readMessage,
  toProblemText,
} from "../../../model/index.ts";
import {
  type ContainerStatus,
  CRASH_LOOP_RESET_AFTER_MS,
  findLatestFailure,
  getContainerName,
  hasExitedByItself,
  isCreationFailure,
  isOwnFailure,
  isTaskReady,
  isTaskServing,
  listContainers,
  listTaskFailures,
  type TaskFailure,
  type TaskRow,
} from "../../../model/workload/index.ts";
import {
  hasSlotExhaustedRestarts,
  isRunning,
  isSlowToStart,
  isTaskTerminal,
  isWaitingForDisk,
  shouldTaskRun,
} from "../plan/index.ts";
import { RECENT_FAILURE_WINDOW_MS } from "./limits.ts";
import { buildServiceProblem, type ServiceState } from "./service-state.ts";

/** The number of failures of one replica that make a crash loop. */
const CRASH_LOOP_FAILURE_THRESHOLD = 3;
/** A replica has recovered from a failure once it has run for this long since. */
const RECOVERED_AFTER_MS = 30_000;

const PROBLEM_CODES: Readonly<Record<TaskFailure["cause"], ProblemCode>> = {
  "out-of-memory": "out-of-memory",
  "image-pull-failed": "image-pull-failed",
  unhealthy: "task-unhealthy",
  rejected: "task-failed",
  failed: "task-failed",
};

type FailureDetails = Partial<ClusterProblem> & { readonly task: TaskRow };

interface FailingSlot {
  readonly tasks: readonly TaskRow[];
  readonly failures: readonly TaskFailure[];
}

/** Returns at most two problems: that an image cannot be pulled, and why tasks end. */
export function listTaskFailureProblems(state: ServiceState): readonly ClusterProblem[] {
  const slots = state.slots
    .flatMap((slot) => splitSharedSlot(state, slot))
    .map((tasks) => ({ tasks, failures: listSlotFailures(state, tasks) }));
  const looping = slots.filter(({ tasks, failures }) => isCrashLoop(tasks, failures, state.now));
  const select = (isPull: boolean): readonly FailingSlot[] =>
    slots.flatMap(({ tasks, failures: all }) => {
      const failures = all.filter(({ cause }) => (cause === "image-pull-failed") === isPull);
      return failures.length === 0 ? [] : { tasks, failures };
    });
  return [
    describeFailures(state, select(true)),
    describeCrashLoop(state, looping) ?? describeFailures(state, select(false)),
  ].filter((problem) => problem !== undefined);
}

/** Separates the revisions that share a slot, because one may work while the other fails. */
function splitSharedSlot(state: ServiceState, slot: readonly TaskRow[]): ServiceState["slots"] {
  if (state.service.job !== undefined || slot.filter(shouldTaskRun).length < 2) return [slot];
  return [slot.filter(state.isCurrent), slot.filter((task) => !state.isCurrent(task))];
}

function describeFailures(
  state: ServiceState,
  slots: readonly FailingSlot[],
): ClusterProblem | undefined {
  const failures = slots.flatMap((slot) => slot.failures);
  const latest = findLatestFailure(failures);
  if (latest === undefined) return undefined;
  const isRecovered = slots.every((slot) => hasRecovered(slot, state.now));
  return buildServiceProblem(state, PROBLEM_CODES[latest.cause], {
    ...getFailureDetails(latest),
    Count: failures.filter(({ cause }) => cause === latest.cause).length,
    ...toStart(failures.map(({ at }) => at)),
    ...(isRecovered && { Recovered: true, Severity: "warning" }),
  });
}

function describeCrashLoop(
  state: ServiceState,
  slots: readonly FailingSlot[],
): ClusterProblem | undefined {
  const [first] = slots;
  if (first === undefined) return undefined;
  const { desired, running, now } = state;
  const failures = slots.flatMap((slot) => slot.failures).filter(isOwnFailure);
  const latest = findLatestFailure(failures);
  const starts = slots.flatMap(
    ({ tasks }) => tasks.find(shouldTaskRun)?.restarts?.exits?.since ?? [],
  );
  const looping = new Set(slots.flatMap(({ tasks }) => tasks));
  const isOtherServing = running.some((task) => !looping.has(task) && isTaskServing(task));
  const isTotal = desired > 0 && slots.length >= desired && !isOtherServing;
  const code = latest?.cause === "out-of-memory" ? "out-of-memory" : "crash-loop";
  return buildServiceProblem(state, code, {
    ...(latest ? getFailureDetails(latest) : describeLastExit(first.tasks, now)),
    Count: slots.reduce((sum, slot) => sum + countExits(slot), 0),
    ...toStart([...starts, ...failures.map(({ at }) => at)]),
    // The severity must not drop during the moments in which the tasks run.
    ...(isTotal && { Severity: "critical" }),
  });
}

/** Describes a loop that has no failure, as when the program keeps exiting with code 0. */
function describeLastExit(slot: readonly TaskRow[], now: number): FailureDetails | undefined {
  for (const task of slot) {
    const container = task.status.containers?.find((each) => isContainerLooping(each, now));
    if (container?.lastExit)
      return { task, Container: container.name, ExitCode: container.lastExit.code };
    const { exitCode } = task.status;
    if (hasExitedByItself(task) && exitCode !== undefined) return { task, ExitCode: exitCode };
  }
  return undefined;
}

function toStart(times: readonly number[]): Pick<ClusterProblem, "Since"> {
  return times.length === 0 ? {} : { Since: Math.round(times.reduce((a, b) => Math.min(a, b))) };
}

/** Reports whether a slot has completed or become ready again, and does not keep failing. */
function hasRecovered({ tasks, failures }: FailingSlot, now: number): boolean {
  const task = tasks.find(shouldTaskRun) ?? tasks[0];
  if (task === undefined || failures.some(({ isOngoing }) => isOngoing)) return false;
  const { state, startedAt = now, readyChangedAt = 0 } = task.status;
  if (state === "complete") return true;
  const latest = findLatestFailure(failures);
  const failedAt = latest?.at ?? now;
  const requiredMs = getRecoveryTimeMs(failures.filter(isOwnFailure));
  // A recovery stays valid while the replica is replaced for a drain, a reboot or a lost node.
  const hadRecovered =
    latest !== undefined &&
    tasks.some((each) => getRunTimeAfterMs(each, latest, now) >= requiredMs);
  const wasReady = isTaskReady(task) || readyChangedAt > failedAt + RECOVERED_AFTER_MS;
  const hasRunLong = now - Math.max(startedAt, failedAt) >= requiredMs;
  return hadRecovered || (isRunning(task) && wasReady && hasRunLong);
}

/** Returns how long a task has run since it replaced or restarted a failed container, or else 0. */
function getRunTimeAfterMs(task: TaskRow, failure: TaskFailure, now: number): number {
  const { startedAt = 0, at, state } = task.status;
  const hasRestarted =
    failure.task === task && failure.isPreviousRun === true && state !== "failed";
  if (startedAt <= failure.at && !hasRestarted) return 0;
  const since = Math.max(startedAt, failure.at);
  if (isTaskTerminal(task)) return at - since;
  return isTaskReady(task) ? now - since : 0;
}

/** Returns how long a slot must run to recover. It must clearly outlast repeated failures. */
function getRecoveryTimeMs(failures: readonly TaskFailure[]): number {
  const runsMs = failures.flatMap((failure) => getRepeatedRunTimeMs(failure) ?? []);
  if (failures.length >= CRASH_LOOP_FAILURE_THRESHOLD) {
    // Ignore uptime before the first failure, or a long healthy run would delay the recovery.
    const firstAt = Math.min(...failures.map(({ at }) => at));
    for (const { task, at } of failures)
      runsMs.push(at - Math.max(firstAt, task.status.startedAt ?? at));
  }
  if (runsMs.length === 0) return RECOVERED_AFTER_MS;
  return Math.max(CRASH_LOOP_RESET_AFTER_MS, 2 * Math.max(...runsMs));
}

/**
 * Returns the length of a container's last run if it keeps restarting within its task. The task's
 * status shows only the latest of those failures.
 */
function getRepeatedRunTimeMs({ task, container }: TaskFailure): number | undefined {
  const status = task.status.containers?.find(({ name }) => name === container);
  if (!status?.lastExit || status.restarts < CRASH_LOOP_FAILURE_THRESHOLD) return undefined;
  const runMs = status.lastExit.finishedAt - status.lastExit.startedAt;
  return 2 * runMs < RECENT_FAILURE_WINDOW_MS ? runMs : undefined;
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
  const blocked = slot.find((task) => isBlockedOnNode(task, state.now));
  const latest = findLatestFailure(failures);
  const rejection = latest && !hasStarted && isCreationFailure(latest.cause) ? latest : undefined;
  return failures.filter(({ task, cause, at, isOngoing }) => {
    if (task.desiredState === "remove" || !(shouldTaskRun(task) || state.isCurrent(task)))
      return false;
    // While no task can be created, that is the replica's only problem.
    if (rejection && task !== rejection.task && cause !== rejection.cause) return false;
    if (isOngoing || isExhausted) return true;
    // A restore onto other machines deletes the successors that showed the replica's recovery.
    if (task.nodeId !== "" && state.view.nodes.get(task.nodeId) === undefined) return false;
    // An earlier task's failure must not hide the reason why its replacement cannot start.
    if (blocked !== undefined && task !== blocked && cause !== "image-pull-failed") return false;
    const isResolved = hasStarted && isCreationFailure(cause);
    return !isResolved && isWithinWindow(at, RECENT_FAILURE_WINDOW_MS, state.now);
  });
}

/** Reports whether a task is overdue, and its node has reported why it cannot prepare the task. */
function isBlockedOnNode(task: TaskRow, now: number): boolean {
  const { state, error } = task.status;
  // A supervised task checks its data while it is starting.
  const hasReason = (state === "preparing" && error !== "") || isWaitingForDisk(task);
  return shouldTaskRun(task) && hasReason && isSlowToStart(task, now);
}

function isCrashLoop(
  slot: readonly TaskRow[],
  failures: readonly TaskFailure[],
  now: number,
): boolean {
  const task = slot.find(shouldTaskRun);
  if (task === undefined) return false;
  if (task.status.state === "complete" && task.jobIteration !== undefined) return false;
  if (task.status.containers?.some((each) => isContainerLooping(each, now))) return true;
  if (isRunning(task) && now - (task.status.startedAt ?? now) >= CRASH_LOOP_RESET_AFTER_MS)
    return false;
  const latest = findLatestFailure(failures);
  if (latest !== undefined && isCreationFailure(latest.cause)) return false;
  const current = hasRecovered({ tasks: slot, failures }, now) ? [] : failures;
  // Rejected and interrupted tasks also lengthen the backoff.
  const earlyExits = Math.min(countRecordedExits(slot), task.restarts?.inRow ?? 0);
  return Math.max(countFailedTasks(current), earlyExits) >= CRASH_LOOP_FAILURE_THRESHOLD;
}

/** Counts a slot's current series of exits. Earlier releases recorded only the tasks themselves. */
function countRecordedExits(slot: readonly TaskRow[]): number {
  const { exits, inRow = 0 } = slot.find(shouldTaskRun)?.restarts ?? {};
  return (
    exits?.count ?? slot.filter(isTaskTerminal).slice(0, inRow).filter(hasExitedByItself).length
  );
}

function countFailedTasks(failures: readonly TaskFailure[]): number {
  return new Set(failures.filter(isOwnFailure).map(({ task }) => task)).size;
}

function isContainerLooping(container: ContainerStatus, now: number): boolean {
  const { state, reason, restarts, lastExit, startedAt = now } = container;
  if (state === "exited" || lastExit === undefined) return false;
  const { stoppedBy } = getTraits(readMessage(lastExit));
  if (stoppedBy === "node" || stoppedBy === "engine") return false;
  if (reason === "backoff") return true;
  const exits = state === "waiting" ? restarts + 1 : restarts;
  const wasShort = lastExit.finishedAt - lastExit.startedAt < CRASH_LOOP_RESET_AFTER_MS;
  const isStable = state === "running" && now - startedAt >= CRASH_LOOP_RESET_AFTER_MS;
  // Report a crash loop from the second exit on, which is when the restart backoff begins. The
  // problem then stays visible while the container briefly runs between restart delays.
  return exits >= 2 && wasShort && !isStable;
}

function countExits({ tasks, failures }: FailingSlot): number {
  const task = tasks.find(shouldTaskRun);
  const inPlace = task?.status.containers?.reduce((sum, { restarts }) => sum + restarts, 0) ?? 0;
  return Math.max(inPlace + countRecordedExits(tasks), countFailedTasks(failures));
}

/** Returns the fields that describe a failure in a problem. */
export function getFailureDetails(failure: TaskFailure): FailureDetails {
  const { task, cause, container, at, exitCode, reason } = failure;
  const spec =
    listContainers(task.spec).find((each) => getContainerName(each) === container) ??
    task.spec.ContainerSpec;
  const limit = spec?.Limits?.MemoryBytes ?? task.spec.Resources?.Limits?.MemoryBytes ?? 0;
  return {
    task,
    ...toProblemText(reason),
    At: Math.round(at),
    ...(container !== "" && { Container: container }),
    ...(failure.isPreviousRun === true && { PreviousRun: true }),
    ...(exitCode !== undefined && { ExitCode: exitCode }),
    ...(cause === "out-of-memory" && limit > 0 && { MemoryBytes: limit }),
    ...(cause === "image-pull-failed" && { Image: spec?.Image ?? "" }),
  };
}
