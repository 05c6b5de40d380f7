import type { NodeRow, TaskRow } from "../../../../src/model/workload/index.ts";
import {
  getTaskStateRank,
  isTaskTerminal,
  shouldTaskRun,
} from "../../../../src/orchestrator/plan/index.ts";
import type { WorkloadStateView } from "../../../../src/server/state/index.ts";

/** Checks scheduler invariants between consecutive views of the store. */
export class SchedulerInvariants {
  #before: WorkloadStateView | undefined;

  /**
   * Returns the first violation, or `undefined`. `touched` lists the services and nodes changed by
   * a user or a fault since the last stable state.
   */
  findViolation(view: WorkloadStateView, touched: ReadonlySet<string>): string | undefined {
    const before = this.#before;
    this.#before = view;
    for (const [, task] of view.tasks.entries()) {
      const old = before?.tasks.get(task.id);
      const violation =
        old === task
          ? undefined
          : (checkPlacement(view, old, task) ?? checkUnexpectedStop(view, touched, old, task));
      if (violation !== undefined)
        return `${task.serviceId}.${task.slot} (${task.id}) ${violation}`;
    }
    return checkSlotCounts(view, touched) ?? checkCapacity(view);
  }
}

const ASSIGNED = getTaskStateRank("assigned");

/**
 * Detects a task assigned to an ineligible node. The rules are reimplemented here, independently of
 * the scheduler.
 */
function checkPlacement(
  view: WorkloadStateView,
  old: TaskRow | undefined,
  task: TaskRow,
): string | undefined {
  if (
    getTaskStateRank(task.status.state) < ASSIGNED ||
    (old !== undefined && getTaskStateRank(old.status.state) >= ASSIGNED)
  )
    return undefined;
  const node = view.nodes.get(task.nodeId);
  if (node === undefined) return `was assigned to ${task.nodeId}, which does not exist`;
  if (node.status.state !== "ready" || node.spec.Availability !== "active")
    return `was assigned to ${node.id}, which takes no tasks`;
  for (const constraint of task.spec.Placement?.Constraints ?? []) {
    const [, label = "", value] = /^node\.labels\.(\w+)==(\w+)$/.exec(constraint) ?? [];
    if (node.spec.Labels[label] !== value)
      return `was assigned to ${node.id}, where ${constraint} does not hold`;
  }
  return undefined;
}

/** Detects a healthy task that was stopped although its service and nodes were unchanged. */
function checkUnexpectedStop(
  view: WorkloadStateView,
  touched: ReadonlySet<string>,
  old: TaskRow | undefined,
  task: TaskRow,
): string | undefined {
  if (
    old?.status.state !== "running" ||
    !shouldTaskRun(old) ||
    shouldTaskRun(task) ||
    isTaskTerminal(task)
  )
    return undefined;
  const slot = view.tasksOfService(task.serviceId).filter((other) => other.slot === task.slot);
  const expected = touched.has(task.serviceId) || slot.some(({ nodeId }) => touched.has(nodeId));
  return expected
    ? undefined
    : `was stopped on ${task.nodeId} although it was healthy: ${task.reason?.message}`;
}

/**
 * Detects a slot in which too many tasks have the desired state `running`. The update order
 * determines the limit. One extra task is allowed if a lost node has returned.
 */
function checkSlotCounts(
  view: WorkloadStateView,
  touched: ReadonlySet<string>,
): string | undefined {
  for (const [id, service] of view.services.entries()) {
    const slots = new Map<string, TaskRow[]>();
    for (const task of view.tasksOfService(id)) {
      if (
        task.desiredState !== "running" ||
        isTaskTerminal(task) ||
        view.nodes.get(task.nodeId)?.status.state === "down"
      )
        continue;
      const slot = task.slot === 0 ? task.nodeId : String(task.slot);
      slots.set(slot, [...(slots.get(slot) ?? []), task]);
    }
    for (const [slot, tasks] of slots) {
      const max =
        1 +
        Number(service.spec.UpdateConfig?.Order === "start-first") +
        Number(tasks.some(({ nodeId }) => touched.has(nodeId)));
      if (tasks.length > max) return `${id}.${slot} is to run ${tasks.length} times`;
    }
  }
  return undefined;
}

/** Detects a node with overcommitted memory or a host port assigned twice. */
function checkCapacity(view: WorkloadStateView): string | undefined {
  for (const [id, node] of view.nodes.entries()) {
    const tasks = view
      .tasksOfNode(id)
      .filter((task) => !isTaskTerminal(task) && getTaskStateRank(task.status.state) >= ASSIGNED);
    const reserved = tasks.reduce(
      (sum, { spec }) => sum + (spec.Resources?.Reservations?.MemoryBytes ?? 0),
      0,
    );
    if (reserved > getMemoryBytes(node))
      return `${id} has ${reserved} bytes reserved but only ${getMemoryBytes(node)} available`;
    const ports = tasks.flatMap((task) =>
      task.ports.flatMap(({ PublishMode, PublishedPort }) =>
        PublishMode === "host" ? [PublishedPort] : [],
      ),
    );
    if (new Set(ports).size < ports.length)
      return `${id} has a host port assigned twice: ${ports.join()}`;
  }
  return undefined;
}

function getMemoryBytes({ description }: NodeRow): number {
  return description?.Resources.MemoryBytes ?? 0;
}
