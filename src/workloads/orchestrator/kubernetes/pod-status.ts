import { getDelayEnd } from "../../../lib/util/wall-time.ts";
import { getTraits, readError } from "../../../model/index.ts";
import {
  type Condition,
  type Container,
  type ContainerState,
  type ContainerStatus,
  formatTime,
  listContainers,
  type Pod,
  type PodSpec,
  type PodStatus,
} from "../../../model/kubernetes/index.ts";
import {
  type ContainerExit,
  type ContainerWaitReason,
  isTaskNodeUnreachable,
  isTaskReady,
  START_FAILED_EXIT_CODE,
  type ContainerStatus as TaskContainerStatus,
  type TaskRow,
} from "../../../model/workload/index.ts";
import { isTaskTerminal, needsScheduling } from "../plan/index.ts";
import { findCondition, mergeConditions, toConditionStatus } from "./objects.ts";
import { getTaskImage } from "./pod-tasks.ts";
import type { ReconcileContext } from "./reconcile-context.ts";

/** How long a new pod may wait for its claims before it is reported as unschedulable. */
const CLAIM_BINDING_GRACE_MS = 10_000;

const WAIT_REASONS: Readonly<Record<ContainerWaitReason, string>> = {
  creating: "ContainerCreating",
  "image-missing": "ErrImageNeverPull",
  "image-pull-failed": "ImagePullBackOff",
  "invalid-config": "CreateContainerConfigError",
  "start-failed": "RunContainerError",
  backoff: "CrashLoopBackOff",
};

const OWN_CONDITIONS = [
  "PodReadyToStartContainers",
  "Initialized",
  "Ready",
  "ContainersReady",
  "PodScheduled",
];

const GATES_NOT_READY = { status: "False", reason: "ReadinessGatesNotReady" } as const;
const UNREADY_REASONS: Readonly<Record<string, string>> = {
  Succeeded: "PodCompleted",
  Failed: "PodFailed",
};

export function isPodFinished({ status }: Pod): boolean {
  return status?.phase === "Succeeded" || status?.phase === "Failed";
}

export function isPodReady({ status }: Pod): boolean {
  return findCondition(status?.conditions, "Ready")?.status === "True";
}

/** Reports whether a pod's phase and readiness, which workloads count, match its task. */
export function isPodStatusCurrent(pass: ReconcileContext, pod: Pod, task: TaskRow): boolean {
  const isReady = isTaskReady(task) && !isTaskNodeUnreachable(task, pass.getNode(task.nodeId));
  return pod.status?.phase === getPhase(task) && isPodReady(pod) === isReady;
}

/** Builds a pod's status from its task, which is `undefined` until the planner has created it. */
export function buildPodStatus(
  pass: ReconcileContext,
  pod: Pod,
  task: TaskRow | undefined,
): PodStatus {
  const withConditions = (own: readonly Condition[]): Pick<PodStatus, "conditions"> =>
    mergeConditions(own, pod.status, OWN_CONDITIONS, pass.now);
  const base = { qosClass: getQosClass(pod.spec) };
  if (task === undefined || needsScheduling(task)) {
    const message = task?.status.error;
    const isGated = pod.spec.schedulingGates !== undefined;
    // The planner's message about a gate remains for a moment after the gate is gone.
    const code = task && readError(task.status)?.Code;
    const isOutdated = code === "task-gate-quota" || (code === "task-gate-scheduling" && !isGated);
    if (!message || isOutdated || mayAwaitClaims(pass, pod, task))
      return { ...base, phase: "Pending", ...withConditions([]) };
    const reason = isGated ? "SchedulingGated" : "Unschedulable";
    const unschedulable = { type: "PodScheduled", status: "False", reason, message } as const;
    return { ...base, phase: "Pending", ...withConditions([unschedulable]) };
  }
  const node = pass.getNode(task.nodeId);
  const isUnreachable = isTaskNodeUnreachable(task, node);
  const isReady = isTaskReady({ status: task.status }) && !isUnreachable;
  // Mark an unreachable pod's containers as not ready, because kubectl's READY column counts them.
  const withCurrentReadiness = (status: ContainerStatus): ContainerStatus =>
    isUnreachable && status.state?.running !== undefined ? { ...status, ready: false } : status;
  const { initContainers = [], containers } = pod.spec;
  const init = initContainers.map((container) =>
    buildContainerStatus(container, task, "PodInitializing", inferExit(pod.spec, container, task)),
  );
  const isInitialized =
    init.every(({ state, started }, at) =>
      initContainers[at]?.restartPolicy === "Always"
        ? started === true
        : state?.terminated?.exitCode === 0,
    ) || task.status.startedAt !== undefined;
  const waitReason = isInitialized ? "ContainerCreating" : "PodInitializing";
  const hostIP = node?.status.address;
  const podIP = getPodAddress(task) ?? (task.status.state === "running" ? hostIP : undefined);
  const phase = getPhase(task);
  const readiness = {
    status: toConditionStatus(isReady),
    ...(!isReady && { reason: UNREADY_REASONS[phase] ?? "ContainersNotReady" }),
  };
  const hasSandbox =
    !isTaskTerminal(task) && (task.status.state === "running" || !!task.status.address);
  return {
    ...base,
    observedGeneration: pod.metadata.generation ?? 1,
    phase,
    ...(task.status.state === "rejected" && { reason: "Rejected", message: task.status.error }),
    ...(getTraits(readError(task.status)).stoppedBy === "deadline" && {
      reason: "DeadlineExceeded",
      message: "The pod ran longer than activeDeadlineSeconds",
    }),
    ...withConditions([
      { type: "PodReadyToStartContainers", status: toConditionStatus(hasSandbox) },
      {
        type: "Initialized",
        status: toConditionStatus(isInitialized),
        ...(phase === "Succeeded" && { reason: "PodCompleted" }),
        ...(!isInitialized && { reason: "ContainersNotInitialized" }),
      },
      { type: "Ready", ...(isReady && !isTaskReady(task) ? GATES_NOT_READY : readiness) },
      { type: "ContainersReady", ...readiness },
      { type: "PodScheduled", status: "True" },
    ]),
    ...(hostIP && { hostIP, hostIPs: [{ ip: hostIP }] }),
    ...(podIP && { podIP, podIPs: [{ ip: podIP }] }),
    startTime: pod.status?.startTime ?? formatTime(pass.now),
    ...(init.length > 0 && { initContainerStatuses: init.map(withCurrentReadiness) }),
    containerStatuses: containers
      .map((container) =>
        buildContainerStatus(container, task, waitReason, inferExit(pod.spec, container, task)),
      )
      .map(withCurrentReadiness),
  };
}

/** Reports whether a new pod may be unscheduled only because its claims are still being bound. */
function mayAwaitClaims(pass: ReconcileContext, { spec }: Pod, task: TaskRow): boolean {
  const hasClaims = spec.volumes?.some(({ persistentVolumeClaim: claim }) => claim !== undefined);
  if (hasClaims !== true || Object.keys(task.reason?.excluded ?? {}).length > 0) return false;
  const end = getDelayEnd(task.createdAt, CLAIM_BINDING_GRACE_MS, pass.now);
  if (end > pass.now) pass.scheduleAt(end);
  return end > pass.now;
}

export function getPodAddress({ networks }: TaskRow): string | undefined {
  return networks[0]?.addresses[0]?.split("/")[0];
}

function getPhase(task: TaskRow): NonNullable<PodStatus["phase"]> {
  if (task.status.state === "complete") return "Succeeded";
  const { state, containers = [] } = task.status;
  const hasStoppedCleanly =
    state === "shutdown" &&
    containers.length > 0 &&
    containers.every((each) => each.state === "exited" && each.lastExit?.code === 0);
  if (isTaskTerminal(task)) return hasStoppedCleanly ? "Succeeded" : "Failed";
  return state === "running" ? "Running" : "Pending";
}

/**
 * Returns a container's state if its task has exited without container statuses. A node reports
 * only the exit code of a task that it had already removed when a restore assigned it again.
 */
function inferExit(
  spec: PodSpec,
  container: Container,
  { status }: TaskRow,
): ContainerState | undefined {
  const { state, containers, exitCode, startedAt, at, message } = status;
  if (containers !== undefined || exitCode === undefined) return undefined;
  if (state !== "complete" && state !== "failed") return undefined;
  const times = { startedAt: startedAt ?? at, finishedAt: at };
  const isInit = !spec.containers.includes(container);
  if (state === "complete" || (isInit && startedAt !== undefined))
    return buildTerminatedState({ code: 0, ...times, message });
  const { terminated } = buildTerminatedState({ code: exitCode, ...times, message });
  const candidates = startedAt === undefined ? listContainers(spec) : spec.containers;
  const reason = candidates.length === 1 ? "Error" : "ContainerStatusUnknown";
  return { terminated: { ...terminated, exitCode, reason } };
}

function buildContainerStatus(
  container: Container,
  task: TaskRow,
  waitReason: string,
  inferredExit: ContainerState | undefined,
): ContainerStatus {
  const { name } = container;
  const status = task.status.containers?.find((each) => each.name === name);
  const previous = status?.state === "exited" ? undefined : status?.lastExit;
  const containerID = status?.containerId ? `docker://${status.containerId}` : undefined;
  const state = inferredExit ?? buildContainerState(status, waitReason);
  const { terminated } = state;
  return {
    name,
    image: getTaskImage(task, container),
    imageID: status?.imageId ? `docker://${status.imageId}` : "",
    ...(containerID && { containerID }),
    // An init container that has succeeded stays ready.
    ready: status?.ready === true && (status.state === "exited" || !isTaskTerminal(task)),
    started: status?.started === true,
    restartCount: status?.restarts ?? 0,
    state: terminated && containerID ? { terminated: { ...terminated, containerID } } : state,
    lastState: previous === undefined ? {} : buildTerminatedState(previous),
  };
}

function buildContainerState(
  status: TaskContainerStatus | undefined,
  waitReason: string,
): ContainerState {
  if (status?.state === "running")
    return { running: { startedAt: formatTime(status.startedAt ?? 0) } };
  if (status?.state === "exited" && status.lastExit !== undefined)
    return buildTerminatedState(status.lastExit);
  const reason = status?.reason === undefined ? waitReason : WAIT_REASONS[status.reason];
  return { waiting: { reason, ...(status?.message && { message: status.message }) } };
}

function buildTerminatedState({
  code,
  startedAt,
  finishedAt,
  outOfMemory,
  output,
  message = "",
}: ContainerExit): ContainerState {
  const hasNotStarted = code === START_FAILED_EXIT_CODE && message !== "";
  const reason = code === 0 ? "Completed" : hasNotStarted ? "StartError" : "Error";
  return {
    terminated: {
      exitCode: code,
      reason: outOfMemory === true ? "OOMKilled" : reason,
      ...((output || message) && { message: output || message }),
      startedAt: formatTime(startedAt),
      finishedAt: formatTime(finishedAt),
    },
  };
}

export function getQosClass(spec: PodSpec): NonNullable<PodStatus["qosClass"]> {
  const amounts = listContainers(spec).flatMap(({ resources }) =>
    ["cpu", "memory"].map((name) => {
      const limit = resources?.limits?.[name];
      return { limit, request: resources?.requests?.[name] ?? limit };
    }),
  );
  if (amounts.every(({ request }) => request === undefined)) return "BestEffort";
  return amounts.every(({ limit, request }) => limit !== undefined && limit === request)
    ? "Guaranteed"
    : "Burstable";
}
