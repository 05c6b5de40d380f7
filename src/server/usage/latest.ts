import {
  getTaskDisplayName,
  NODE_METRICS,
  type NodeCapacity,
  type NodeMetric,
  type NodeUsage,
  type ServiceRow,
  type ServiceUsage,
  sumUsage,
  type TaskRow,
  type TaskUsage,
} from "../../model/index.ts";
import type { SwarmStateView } from "../state/index.ts";
import { getAgentName, type UsageStore } from "./store.ts";

/** Lists every member that has not left, ordered by name. */
export function listNodeUsage(store: UsageStore): readonly NodeUsage[] {
  const nodeIds = new Map<string, string>();
  for (const [id, { agentId, status }] of store.options.view().nodes.entries())
    if (status.code !== "left" && (status.state === "ready" || !nodeIds.has(agentId)))
      nodeIds.set(agentId, id);
  const members = store.options.members().filter(({ status }) => status !== "left");
  return members.sort(compareByName).map(({ id, name, status }) => {
    const node = { name, nodeId: nodeIds.get(id) ?? "", capacity: getNodeCapacity(store, name) };
    const latest = store.getNodeSample(name);
    if (latest === undefined)
      return { ...node, usage: null, missing: status === "alive" ? "no-data" : "unreachable" };
    const { ageMs, sample } = latest;
    const metrics = mapNodeMetrics((metric) => sample.metrics[metric] ?? null);
    return { ...node, usage: { ageMs, windowMs: sample.windowMs, ...metrics } };
  });
}

/** Lists the services of a namespace, or all of them, ordered by name. */
export function listServiceUsage(store: UsageStore, namespace: string): readonly ServiceUsage[] {
  const view = store.options.view();
  return selectServices(view, { namespace, service: "" }).map(({ id, spec }) => {
    const running = view.tasksOfService(id).filter(isRunning);
    const samples = running.flatMap(
      (task) => store.getTaskSample(getAgentName(view, task), task.id) ?? [],
    );
    return {
      id,
      name: spec.Name,
      namespace: spec.Namespace ?? "",
      runningTasks: running.length,
      measuredTasks: samples.length,
      usage: samples.length === 0 ? null : sumUsage(samples),
    };
  });
}

/** Lists running tasks, ordered by service and slot. An empty filter value selects all. */
export function listTaskUsage(
  store: UsageStore,
  filter: { readonly namespace: string; readonly service: string; readonly node: string },
): readonly TaskUsage[] {
  const view = store.options.view();
  const isOnNode = (task: TaskRow): boolean =>
    ["", task.nodeId, getAgentName(view, task)].includes(filter.node);
  return selectServices(view, filter).flatMap(({ id: serviceId, spec }) => {
    const tasks = view
      .tasksOfService(serviceId)
      .filter((task) => isRunning(task) && isOnNode(task));
    return tasks
      .sort((a, b) => a.slot - b.slot)
      .map((task) => {
        const node = getAgentName(view, task);
        return {
          id: task.id,
          name: getTaskDisplayName(task),
          serviceId,
          service: spec.Name,
          namespace: spec.Namespace ?? "",
          node,
          usage: store.getTaskSample(node, task.id) ?? null,
        };
      });
  });
}

/** Returns the capacity that a node last reported, even if the sample is stale. */
export function getNodeCapacity(store: UsageStore, name: string): NodeCapacity | null {
  const capacity = store.logs.get(name)?.latest?.sample.capacity;
  return capacity === undefined ? null : { ...capacity, diskBytes: capacity.diskBytes ?? null };
}

export function findService(view: SwarmStateView, idOrName: string): ServiceRow | undefined {
  return view.services.get(idOrName) ?? view.services.get(view.idOf("services", idOrName) ?? "");
}

export function mapNodeMetrics<T>(
  getValue: (metric: NodeMetric, column: number) => T,
): Record<NodeMetric, T> {
  const entries = NODE_METRICS.map((metric, column) => [metric, getValue(metric, column)]);
  return Object.fromEntries(entries) as Record<NodeMetric, T>;
}

export function isRunning({ status }: TaskRow): boolean {
  return status.state === "running";
}

function selectServices(
  view: SwarmStateView,
  { namespace, service }: { readonly namespace: string; readonly service: string },
): readonly ServiceRow[] {
  const found =
    service === ""
      ? Array.from(view.services.entries(), ([, row]) => row)
      : [findService(view, service)];
  return found
    .filter((row) => row !== undefined)
    .filter(({ spec }) => namespace === "" || spec.Namespace === namespace)
    .sort((a, b) => compareText(a.spec.Name, b.spec.Name));
}

function compareByName(a: { readonly name: string }, b: { readonly name: string }): number {
  return compareText(a.name, b.name);
}

function compareText(a: string, b: string): number {
  return a < b ? -1 : Number(a > b);
}
