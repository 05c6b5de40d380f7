import {
  isTaskReady,
  type ServiceRow,
  type TaskRow,
  type WorkloadChange,
} from "../../../../src/model/workload/index.ts";
import {
  isTaskTerminal,
  needsScheduling,
  shouldTaskRun,
} from "../../../../src/orchestrator/plan/index.ts";
import type { WorkloadStateView } from "../../../../src/server/state/index.ts";

/** Returns the first violation of identity, volume or affinity rules in a view of the store. */
export function findModelViolation(view: WorkloadStateView): string | undefined {
  for (const [id, { spec }] of view.services.entries()) {
    const live = view.tasksOfService(id).filter((task) => !isTaskTerminal(task));
    const placed = live.filter(({ status }) => !["new", "pending"].includes(status.state));
    if (spec.Identity !== undefined && hasDuplicates(live.map(({ slot }) => slot)))
      return `${spec.Name} has two live tasks in one slot`;
    if (
      spec.TaskTemplate.Placement?.Affinities &&
      hasDuplicates(placed.map(({ nodeId }) => nodeId))
    )
      return `${spec.Name} has two tasks that repel each other on one node`;
    for (const task of placed.filter((one) => one.spec.Volumes !== undefined)) {
      const binding = view.volumes.get(task.volumes?.[0]?.volumeId ?? "")?.binding;
      if (binding?.nodeId !== task.nodeId)
        return `${spec.Name}.${task.slot} runs without its volume`;
    }
  }
  return undefined;
}

/**
 * Describes the first ordering or availability rule that a plan violates, or returns `undefined` if
 * there is no violation.
 */
export function findPlanViolation(
  view: WorkloadStateView,
  changes: readonly WorkloadChange[],
): string | undefined {
  const written = changes.flatMap((change) =>
    change.table === "tasks" && "put" in change ? [change.put as TaskRow] : [],
  );
  for (const serviceId of new Set(written.map((task) => task.serviceId))) {
    const service = view.services.get(serviceId);
    const own = written.filter((task) => task.serviceId === serviceId);
    const violation =
      service &&
      (checkBudget(view, service, own) ??
        own.map((task) => checkStart(view, service, task)).find(Boolean));
    if (violation !== undefined) return `${serviceId} ${violation}`;
  }
  return undefined;
}

function checkBudget(
  view: WorkloadStateView,
  { id, spec }: ServiceRow,
  written: readonly TaskRow[],
): string | undefined {
  const budget = spec.UpdateConfig?.Budget;
  const replicas = spec.Mode.Replicated?.Replicas;
  if (budget === undefined || replicas === undefined) return undefined;
  const stopped = written.filter(
    (task) => !shouldTaskRun(task) && ["update", "rollback"].includes(task.reason?.by ?? ""),
  );
  // Draining a node stops its tasks even if that exceeds the update budget.
  const isDrained = ({ nodeId }: TaskRow): boolean =>
    view.nodes.get(nodeId)?.spec.Availability === "drain";
  const before = view.tasksOfService(id).filter((task) => isServing(view, task));
  const after = before.filter(
    (task) => isDrained(task) || !stopped.some((other) => other.id === task.id),
  );
  const countSlots = (tasks: readonly TaskRow[]): number =>
    new Set(tasks.map(({ slot }) => slot)).size;
  const minimum = Math.min(countSlots(before), replicas - budget.MaxUnavailable);
  return countSlots(after) < minimum ? "exceeds its budget of unavailable tasks" : undefined;
}

/** Checks the conditions under which a task may be created or scheduled. */
function checkStart(
  view: WorkloadStateView,
  { id, spec }: ServiceRow,
  task: TaskRow,
): string | undefined {
  const stored = view.tasks.get(task.id);
  const siblings = view.tasksOfService(id);
  if (stored === undefined && spec.Suspended === true) return "creates a task while suspended";
  if (stored === undefined && spec.Identity === "ordered") {
    const lower = siblings.filter((other) => other.slot < task.slot && isServing(view, other));
    if (lower.length < task.slot - 1) return `starts slot ${task.slot} too early`;
  }
  const isAssigned =
    task.status.state === "assigned" && (stored === undefined || needsScheduling(stored));
  const getImage = (one: TaskRow): string | undefined => one.spec.ContainerSpec?.Image;
  if (!isAssigned) return undefined;
  const isOld = (other: TaskRow): boolean =>
    getImage(other) !== getImage(task) &&
    other.status.state === "running" &&
    isReachable(view, other);
  if (spec.UpdateConfig?.Recreate === true && siblings.some(isOld)) return "runs two versions";
  const hasRun = siblings.some(
    (other) => getImage(other) === getImage(task) && other.nodeId !== "",
  );
  if (spec.DependsOn === undefined || hasRun) return undefined;
  const isMigrated = view
    .tasksOfService("migration")
    .some((job) => job.status.state === "complete" && getImage(job) === getImage(task));
  return isMigrated ? undefined : "starts before its migration has completed";
}

function isServing(view: WorkloadStateView, task: TaskRow): boolean {
  return shouldTaskRun(task) && isTaskReady(task) && isReachable(view, task);
}

function isReachable(view: WorkloadStateView, { nodeId }: TaskRow): boolean {
  return view.nodes.get(nodeId)?.status.state !== "down";
}

function hasDuplicates(values: readonly unknown[]): boolean {
  return new Set(values).size < values.length;
}
