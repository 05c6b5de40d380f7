import { type Explanation, explain } from "../../../model/index.ts";
import {
  getServiceView,
  isTaskAwaitingHealth,
  isTaskNodeUnreachable,
  isTaskReady,
  type ServiceDependency,
  type ServiceRow,
  type TaskRow,
} from "../../../model/workload/index.ts";
import type { WorkloadStateView } from "../../../server/state/index.ts";
import { isTaskScheduled } from "./placement/node-loads.ts";
import { groupBySlot, type SlotTaskList } from "./service-tasks.ts";
import { hasSlotExhaustedRestarts, shouldTaskRun } from "./states.ts";
import { TaskSpecMatcher } from "./updates/spec-matcher.ts";
import { displacesTask } from "./updates/stranded-slots.ts";
import { isUpdatePaused } from "./updates/update-status.ts";

const GOALS = { started: "start", ready: "ready", completed: "completion" } as const;

/**
 * Describes the dependency that a service's current spec is waiting for, or returns `undefined` if
 * the service's tasks may start. Dependencies delay only the first start of a version. Once a task
 * of that version has been scheduled, restarts and failovers ignore dependencies.
 */
export function findUnmetDependency(
  view: WorkloadStateView,
  service: ServiceRow,
  slots: Iterable<SlotTaskList>,
): Explanation | undefined {
  return findBlockingDependency(view, service, slots)?.message;
}

interface BlockingDependency {
  readonly service: string;
  readonly progress: "waiting" | "missing" | "failed";
  readonly message: Explanation;
}

/** Returns the dependency that `findUnmetDependency` describes. */
export function findBlockingDependency(
  view: WorkloadStateView,
  service: ServiceRow,
  slots: Iterable<SlotTaskList>,
): BlockingDependency | undefined {
  const { dependencies } = getServiceView(service.spec);
  if (dependencies.length === 0 || hasBegun(view, service, slots)) return undefined;
  const isResuming = view
    .tasksOfService(service.id)
    .filter(createCurrentTest(view, service))
    .some(({ isResumable }) => isResumable);
  for (const dependency of dependencies) {
    const progress = getProgress(view, dependency, isResuming);
    if (progress === "reached" || (progress !== "waiting" && dependency.Optional === true))
      continue;
    const reason = explain(`awaits-${GOALS[dependency.Condition]}`, {
      service: dependency.Service,
    });
    const cause = progress !== "waiting" && explain(`dependency-${progress}`);
    const message = cause ? explain("but", { reason, cause }) : reason;
    return { service: dependency.Service, progress, message };
  }
  return undefined;
}

/**
 * Reports whether a task of the service's current version has been scheduled. Tasks that were
 * stopped by scaling down do not count.
 */
function hasBegun(
  view: WorkloadStateView,
  service: ServiceRow,
  slots: Iterable<SlotTaskList>,
): boolean {
  const isCurrent = createCurrentTest(view, service);
  for (const slot of slots) {
    const task = slot.find(isTaskScheduled);
    if (task === undefined || !isCurrent(task)) continue;
    if (shouldTaskRun(task) || task.reason?.by !== "scale") return true;
  }
  return false;
}

/** Returns a predicate for the tasks of a job's current run, or of a service's current spec. */
function createCurrentTest(
  view: WorkloadStateView,
  service: ServiceRow,
): (task: TaskRow) => boolean {
  const { job } = service;
  const matcher = new TaskSpecMatcher(service, (id) => view.nodes.get(id));
  return (task) =>
    task.desiredState !== "remove" &&
    (job === undefined ? matcher.has(task) : task.jobIteration === job.iteration);
}

function getProgress(
  view: WorkloadStateView,
  { Service, Condition }: ServiceDependency,
  isResuming: boolean,
): "reached" | "waiting" | "missing" | "failed" {
  const service = view.services.get(view.idOf("services", Service) ?? "");
  if (service === undefined) return "missing";
  const all = view.tasksOfService(service.id);
  // A stopped service returns to the revisions that it ran with, even if their update is paused.
  const isServing = (task: TaskRow): boolean => shouldTaskRun(task) && isTaskReady(task);
  if (isResuming && Condition !== "completed" && isUpdatePaused(service) && all.some(isServing))
    return "reached";
  const tasks = all.filter(createCurrentTest(view, service));
  const isLost = (task: TaskRow): boolean =>
    isTaskNodeUnreachable(task, view.nodes.get(task.nodeId));
  const hasReached = (task: TaskRow): boolean => {
    const isComplete = task.status.state === "complete";
    // A service that was stopped has to start again.
    if (task.status.state === "shutdown") return false;
    const hasStarted = task.status.startedAt !== undefined || isTaskAwaitingHealth(task);
    if (Condition === "started")
      return isComplete || hasExitedAtOnce(task) || (hasStarted && !isLost(task));
    if (isComplete) return Condition === "completed" || service.job !== undefined;
    return Condition === "ready" && shouldTaskRun(task) && isTaskReady(task) && !isLost(task);
  };
  const slots = [...groupBySlot(tasks).values()];
  const behind = slots.filter((slot) => !slot.some(hasReached));
  const reached = slots.length - behind.length;
  const required = countRequiredSlots(service, Condition);
  const isExpected = (slot: SlotTaskList): boolean =>
    hasSlotExhaustedRestarts(slot) || slot.some((task) => shouldTaskRun(task) && !isLost(task));
  // A replica that no node can run must not keep the dependents from being deployed.
  const lacksNode = (slot: SlotTaskList): boolean => {
    const wanted = slot.filter((task) => shouldTaskRun(task) && !isLost(task));
    return (
      wanted.length > 0 && wanted.every((task) => isUnschedulable(task) && !displacesTask(task))
    );
  };
  const mayLackReplicas = reached > 0 && service.job === undefined && Condition !== "completed";
  const stranded = mayLackReplicas ? behind.filter(lacksNode).length : 0;
  const isReached =
    required === undefined
      ? reached > 0 && !behind.some(isExpected) && !isAwaitingUpdate(view, service, slots.length)
      : reached + stranded >= required;
  if (isReached) return "reached";
  return behind.some(hasSlotExhaustedRestarts) || hasFailed(service) ? "failed" : "waiting";
}

function isUnschedulable({ status, reason }: TaskRow): boolean {
  return status.state === "pending" && Object.keys(reason?.excluded ?? {}).length > 0;
}

/** Reports whether a task's only container failed before its node could report it as running. */
function hasExitedAtOnce({ status }: TaskRow): boolean {
  const { state, startedAt, containers, containerId } = status;
  return (
    state === "failed" && startedAt === undefined && containers === undefined && containerId !== ""
  );
}

/**
 * Returns the number of slots that must meet a dependency condition. Returns `undefined` for a
 * global service or job, which must meet the condition on each node.
 */
function countRequiredSlots(
  { spec, job }: ServiceRow,
  condition: ServiceDependency["Condition"],
): number | undefined {
  const { mode } = getServiceView(spec);
  if (mode.kind === "replicated") return mode.replicas;
  if (mode.kind !== "replicated-job") return undefined;
  const completions = job?.completions ?? mode.completions;
  return condition === "completed" ? completions : Math.min(1, completions);
}

/** Reports whether a global service still has nodes that run only tasks of an older spec. */
function isAwaitingUpdate(
  view: WorkloadStateView,
  service: ServiceRow,
  currentSlots: number,
): boolean {
  if (service.job !== undefined) return false;
  const nodeIds = view
    .tasksOfService(service.id)
    .filter(
      (task) => shouldTaskRun(task) && !isTaskNodeUnreachable(task, view.nodes.get(task.nodeId)),
    )
    .map(({ nodeId }) => nodeId);
  return new Set(nodeIds).size > currentSlots;
}

function hasFailed(service: ServiceRow): boolean {
  const hasFailedUpdate = isUpdatePaused(service) && !service.updateStatus?.awaitsPromotion;
  return service.job?.failedAt !== undefined || hasFailedUpdate;
}
