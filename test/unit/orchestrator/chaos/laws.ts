import type { NodeRow, TaskRow } from "../../../../src/model/index.ts";
import { hasEnded, isWanted, rank } from "../../../../src/orchestrator/plan/index.ts";
import type { SwarmView } from "../../../../src/server/state/index.ts";

/** What must hold whatever happens, checked from one view of the store to the next. `undefined`: it holds. */
export class Laws {
  #before: SwarmView | undefined;

  /** `touched`: services and nodes that a user or an accident has changed since all was calm. */
  broken(view: SwarmView, touched: ReadonlySet<string>): string | undefined {
    const before = this.#before;
    this.#before = view;
    for (const [, task] of view.tasks.entries()) {
      const old = before?.tasks.get(task.id);
      const fault = old === task ? undefined : (misplaced(view, old, task) ?? disturbed(view, touched, old, task));
      if (fault !== undefined) return `${task.serviceId}.${task.slot} (${task.id}) ${fault}`;
    }
    return tooMany(view, touched) ?? overfull(view);
  }
}

const ASSIGNED = rank("assigned");

/** A task was given to a node that cannot have it. The rules are written down here anew, not taken from the scheduler. */
function misplaced(view: SwarmView, old: TaskRow | undefined, task: TaskRow): string | undefined {
  if (rank(task.status.state) < ASSIGNED || (old !== undefined && rank(old.status.state) >= ASSIGNED)) return undefined;
  const node = view.nodes.get(task.nodeId);
  if (node === undefined) return `was given to ${task.nodeId}, which does not exist`;
  if (node.status.state !== "ready" || node.spec.Availability !== "active") return `was given to ${node.id}, which takes no tasks`;
  for (const constraint of task.spec.Placement?.Constraints ?? []) {
    const [, label = "", value] = /^node\.labels\.(\w+)==(\w+)$/.exec(constraint) ?? [];
    if (node.spec.Labels[label] !== value) return `was given to ${node.id}, where ${constraint} does not hold`;
  }
  return undefined;
}

/** A task that worked was stopped, and nobody had asked for anything. */
function disturbed(view: SwarmView, touched: ReadonlySet<string>, old: TaskRow | undefined, task: TaskRow): string | undefined {
  if (old?.status.state !== "running" || !isWanted(old) || isWanted(task) || hasEnded(task)) return undefined;
  const slot = view.tasksOfService(task.serviceId).filter((other) => other.slot === task.slot);
  const asked = touched.has(task.serviceId) || slot.some(({ nodeId }) => touched.has(nodeId));
  return asked ? undefined : `was stopped on ${task.nodeId} though it worked: ${task.reason?.message}`;
}

/** More tasks of a slot are to run than the way of updating allows, or than one that came back after it had been given up. */
function tooMany(view: SwarmView, touched: ReadonlySet<string>): string | undefined {
  for (const [id, service] of view.services.entries()) {
    const slots = new Map<string, TaskRow[]>();
    for (const task of view.tasksOfService(id)) {
      if (task.desiredState !== "running" || hasEnded(task) || view.nodes.get(task.nodeId)?.status.state === "down") continue;
      const slot = task.slot === 0 ? task.nodeId : String(task.slot);
      slots.set(slot, [...(slots.get(slot) ?? []), task]);
    }
    for (const [slot, tasks] of slots) {
      const most = 1 + Number(service.spec.UpdateConfig?.Order === "start-first") + Number(tasks.some(({ nodeId }) => touched.has(nodeId)));
      if (tasks.length > most) return `${id}.${slot} is to run ${tasks.length} times`;
    }
  }
  return undefined;
}

/** More is reserved of a node than it has, or a port of it is given twice. */
function overfull(view: SwarmView): string | undefined {
  for (const [id, node] of view.nodes.entries()) {
    const tasks = view.tasksOfNode(id).filter((task) => !hasEnded(task) && rank(task.status.state) >= ASSIGNED);
    const reserved = tasks.reduce((sum, { spec }) => sum + (spec.Resources?.Reservations?.MemoryBytes ?? 0), 0);
    if (reserved > memoryOf(node)) return `${id} has to bear ${reserved} bytes of ${memoryOf(node)}`;
    const ports = tasks.flatMap((task) => task.ports.flatMap(({ PublishMode, PublishedPort }) => (PublishMode === "host" ? [PublishedPort] : [])));
    if (new Set(ports).size < ports.length) return `${id} has given a port twice: ${ports.join()}`;
  }
  return undefined;
}

function memoryOf({ description }: NodeRow): number {
  return description?.Resources.MemoryBytes ?? 0;
}
