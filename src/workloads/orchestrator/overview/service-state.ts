import type { ClusterProblem, ProblemCode } from "../../../model/index.ts";
import {
  getNodeName,
  isTaskNodeUnreachable,
  isTaskServing,
  ROUTE_LABEL,
  type ServiceRow,
  STACK_NAMESPACE_LABEL,
  type TaskRow,
} from "../../../model/workload/index.ts";
import type { WorkloadStateView } from "../../../server/state/index.ts";
import { groupBySlot, isRunning, isTaskLive, TaskSpecMatcher } from "../plan/index.ts";

/** A replica with a health check counts as a server once it has run for this long. */
const MIN_SERVER_UPTIME_MS = 5 * 60_000;

/** A service and its tasks, grouped in the ways that the overview needs. */
export interface ServiceState {
  readonly view: WorkloadStateView;
  readonly service: ServiceRow;
  readonly now: number;
  readonly tasks: readonly TaskRow[];
  /** The tasks of each slot, newest first. */
  readonly slots: readonly (readonly TaskRow[])[];
  /** Tasks that should run and have not ended, except those on lost nodes. */
  readonly active: readonly TaskRow[];
  readonly running: readonly TaskRow[];
  readonly ready: number;
  /** The number of tasks that should be ready. It is 0 for a job. */
  readonly desired: number;
  /** Reports whether a task belongs to the service's current spec, or to a job's current run. */
  isCurrent(task: TaskRow): boolean;
}

export function getServiceState(
  view: WorkloadStateView,
  service: ServiceRow,
  now: number,
): ServiceState {
  const { job } = service;
  const tasks = view.tasksOfService(service.id);
  const isLost = (task: TaskRow): boolean =>
    isTaskNodeUnreachable(task, view.nodes.get(task.nodeId));
  const active = tasks.filter((task) => isTaskLive(task) && !isLost(task));
  const running = active.filter(isRunning);
  const matcher = new TaskSpecMatcher(service, (id) => view.nodes.get(id));
  return {
    view,
    service,
    now,
    tasks,
    slots: [...groupBySlot(tasks).values()],
    active,
    running,
    ready: running.filter(isTaskServing).length,
    desired: countDesiredTasks(service, active),
    isCurrent: (task) =>
      job === undefined ? matcher.has(task) : task.jobIteration === job.iteration,
  };
}

function countDesiredTasks({ spec, job }: ServiceRow, active: readonly TaskRow[]): number {
  if (job !== undefined || spec.Suspended === true) return 0;
  if (spec.Mode.Global !== undefined) return new Set(active.map(({ nodeId }) => nodeId)).size;
  return spec.Mode.Replicated?.Replicas ?? 1;
}

/**
 * Builds a problem report for a service. The default severity is critical if the service should
 * have ready tasks but has none.
 */
export function buildServiceProblem(
  { view, service, ready, desired }: ServiceState,
  code: ProblemCode,
  { task, ...details }: Partial<ClusterProblem> & { readonly task?: TaskRow },
): ClusterProblem {
  const Namespace = service.spec.Namespace ?? service.spec.Labels[STACK_NAMESPACE_LABEL];
  const needsTasks = desired > 0 || service.spec.Mode.Global !== undefined;
  const affected = task ?? view.tasks.get(details.TaskID ?? "");
  return {
    Code: code,
    Severity: ready === 0 && needsTasks ? "critical" : "warning",
    Service: service.spec.Name,
    Node: getNodeName(task && view.nodes.get(task.nodeId)),
    Message: "",
    Count: 1,
    ...(Namespace && { Namespace }),
    ...(task && { TaskID: task.id }),
    ...(affected && hasNeverStarted(affected, details.Container) && { NeverStarted: true }),
    ...(service.job === undefined && { Ready: ready, Desired: desired }),
    ...details,
  };
}

/** Reports whether the named container of a task, or else each of them, has yet to run. */
function hasNeverStarted({ status }: TaskRow, container: string | undefined): boolean {
  const { state, containers = [] } = status;
  const named = containers.filter(({ name }) => container === undefined || name === container);
  if (named.length === 0) return state === "rejected" || state === "pending";
  return named.every((each) => each.state === "waiting" && each.lastExit === undefined);
}

/**
 * Reports whether a completed task was expected to keep running. Its uptime alone does not tell,
 * because a migration or an import can take hours.
 */
export function isServer({ spec, job }: ServiceRow, { status }: TaskRow): boolean {
  const [check = "NONE"] = spec.TaskTemplate.ContainerSpec?.Healthcheck?.Test ?? [];
  const uptimeMs = status.at - (status.startedAt ?? status.at);
  const wasMonitored = check !== "NONE" && uptimeMs >= MIN_SERVER_UPTIME_MS;
  const hasPorts = (spec.EndpointSpec?.Ports?.length ?? 0) > 0;
  return job === undefined && (hasPorts || wasMonitored || ROUTE_LABEL in spec.Labels);
}
