// Reads the store for the invariants, without the planner's indexes and views of specs.
import type { FrozenTree } from "../../../../src/lib/util/collections/cow-tree.ts";
import {
  isTaskNodeUnreachable,
  isTaskReady,
  type NodeRow,
  type ServiceRow,
  type TaskRow,
  type TaskSpec,
} from "../../../../src/model/workload/index.ts";
import type { WorkloadStateView } from "../../../../src/server/state/index.ts";
import {
  isTaskTerminal,
  shouldTaskRun,
} from "../../../../src/workloads/orchestrator/plan/index.ts";
import type { Release } from "./workload.ts";

/** Descriptions of what breaks an invariant. Callers read only the first. */
export type Violations = Generator<string, void>;

export function getFirst(violations: Violations): string | undefined {
  return violations.next().value ?? undefined;
}

/** Reports a view whose value differs from the expected one. */
export function* compare(what: string, shown: unknown, expected: unknown): Violations {
  const [shownText, expectedText] = [JSON.stringify(shown), JSON.stringify(expected)];
  if (shownText !== expectedText) yield `${what}: ${shownText} instead of ${expectedText}`;
}

export function listRows<Row>(table: FrozenTree<Row>): Row[] {
  return Array.from(table.entries(), ([, row]) => row);
}

export function findService(view: WorkloadStateView, name: string): ServiceRow | undefined {
  return view.services.get(view.idOf("services", name) ?? "");
}

export function readServiceRelease(service: ServiceRow | undefined): Release | undefined {
  if (service === undefined) return undefined;
  const { TaskTemplate, Mode } = service.spec;
  return { image: getImage(TaskTemplate), replicas: Mode.Replicated?.Replicas ?? 1 };
}

export function getImage(spec: TaskSpec): string {
  return spec.ContainerSpec?.Image ?? "";
}

export function describeTask(task: TaskRow): string {
  const { serviceName, slot, id, desiredState, status } = task;
  const state = `${desiredState}/${status.state} ${status.error}`.trim();
  return `${serviceName}.${slot}.${id.slice(-7)} (${getImage(task.spec)}, ${state})`;
}

export function getSlotKey({ serviceId, slot, nodeId }: TaskRow): string {
  return `${serviceId}.${slot || nodeId}`;
}

export function listSlot(view: WorkloadStateView, task: TaskRow): TaskRow[] {
  const key = getSlotKey(task);
  return view.tasksOfService(task.serviceId).filter((other) => getSlotKey(other) === key);
}

export function isLive(task: TaskRow): boolean {
  return shouldTaskRun(task) && !isTaskTerminal(task);
}

/** Reports whether a task has been given to a node, and has not ended. */
export function isPlaced(task: TaskRow): boolean {
  return !["new", "pending"].includes(task.status.state) && !isTaskTerminal(task);
}

export function isReachable(view: WorkloadStateView, task: TaskRow): boolean {
  return !isTaskNodeUnreachable(task, view.nodes.get(task.nodeId));
}

export function isServing(view: WorkloadStateView, task: TaskRow): boolean {
  return shouldTaskRun(task) && isTaskReady(task) && isReachable(view, task);
}

/** Reports whether a task's node gives the planner no reason to replace it. */
export function canStay(view: WorkloadStateView, task: TaskRow): boolean {
  const node = view.nodes.get(task.nodeId);
  if (node?.status.state !== "ready" || node.status.code !== undefined) return false;
  return isReachable(view, task) && node.spec.Availability !== "drain" && hasDisk(node, task.spec);
}

export function acceptsTask(node: NodeRow, spec: TaskSpec): boolean {
  const { Availability } = node.spec;
  const allowsPaused = spec.Placement?.AllowPaused === true;
  const isOpen = Availability === "active" || (Availability === "pause" && allowsPaused);
  return node.status.state === "ready" && isOpen && hasDisk(node, spec);
}

/** Evaluates constraints and node selectors on `disk`, the label that users set on nodes. */
function hasDisk(node: NodeRow, { Placement = {} }: TaskSpec): boolean {
  const { Constraints = [], NodeSelectors = [] } = Placement;
  const required = [
    ...Constraints.flatMap((each) => /^node\.labels\.disk==(\w+)$/.exec(each)?.[1] ?? []),
    ...NodeSelectors.flat().flatMap(({ Key, Values = [] }) => (Key === "disk" ? Values : [])),
  ];
  return required.every((disk) => node.spec.Labels["disk"] === disk);
}

export function hasDuplicates(values: readonly unknown[]): boolean {
  return new Set(values).size < values.length;
}
