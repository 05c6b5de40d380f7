import { TimeSlicer } from "../../../lib/platform/index.ts";
import { compareStrings } from "../../../lib/util/sort-steps.ts";
import {
  getTaskDisplayName,
  NODE_METRICS,
  type NodeCapacity,
  type NodeMetric,
  type NodeUsage,
  type ServiceUsage,
  sumUsage,
  type TaskUsage,
  type TaskUsageSample,
} from "../../../model/index.ts";
import type { ServiceRow, TaskRow } from "../../../model/workload/index.ts";
import type { WorkloadStateView } from "../../state/index.ts";
import { areWorkloadsActive, deriveNodeId } from "../activation.ts";
import { getAgentName, type UsageStore } from "./store.ts";

/** Lists every member that has not left, ordered by name. */
export function listNodeUsage(store: UsageStore): readonly NodeUsage[] {
  const nodeIds = new Map<string, string>();
  for (const [id, { agentId, status }] of store.options.view().nodes.entries())
    if (status.code !== "left" && (status.state === "ready" || !nodeIds.has(agentId)))
      nodeIds.set(agentId, id);
  const members = store.options.members().filter(({ status }) => status !== "left");
  if (!areWorkloadsActive(store.options.view()))
    for (const { id } of members) nodeIds.set(id, deriveNodeId(id));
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
export async function listServiceUsage(
  store: UsageStore,
  namespace: string,
): Promise<readonly ServiceUsage[]> {
  const view = store.options.view();
  const slices = new TimeSlicer(store.options.clock);
  const services: ServiceUsage[] = [];
  for (const { id, spec } of selectServices(view, { namespace, service: "" })) {
    await slices.next();
    const running = view.tasksOfService(id).filter(isRunning);
    const samples: TaskUsageSample[] = [];
    for (const task of running) {
      const sample = store.getTaskSample(getAgentName(view, task), task.id);
      if (sample !== undefined) samples.push(sample);
      await slices.next();
    }
    services.push({
      id,
      name: spec.Name,
      namespace: spec.Namespace ?? "",
      runningTasks: running.length,
      measuredTasks: samples.length,
      usage: samples.length === 0 ? null : sumUsage(samples),
    });
  }
  return services;
}

/** Lists running tasks, ordered by service and slot. An empty filter value selects all. */
export async function listTaskUsage(
  store: UsageStore,
  filter: { readonly namespace: string; readonly service: string; readonly node: string },
): Promise<readonly TaskUsage[]> {
  const view = store.options.view();
  const slices = new TimeSlicer(store.options.clock);
  const tasks: TaskUsage[] = [];
  for (const { id: serviceId, spec } of selectServices(view, filter)) {
    await slices.next();
    const running = view.tasksOfService(serviceId).filter(isRunning);
    for (const task of running.sort((a, b) => a.slot - b.slot)) {
      await slices.next();
      const node = getAgentName(view, task);
      if (!["", task.nodeId, node].includes(filter.node)) continue;
      tasks.push({
        id: task.id,
        name: getTaskDisplayName(task),
        serviceId,
        service: spec.Name,
        namespace: spec.Namespace ?? "",
        node,
        usage: store.getTaskSample(node, task.id) ?? null,
      });
    }
  }
  return tasks;
}

/** Returns the capacity that a node last reported, even if the sample is stale. */
export function getNodeCapacity(store: UsageStore, name: string): NodeCapacity | null {
  const capacity = store.logs.get(name)?.latest?.sample.capacity;
  return capacity === undefined ? null : { ...capacity, diskBytes: capacity.diskBytes ?? null };
}

export function findService(view: WorkloadStateView, idOrName: string): ServiceRow | undefined {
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
  view: WorkloadStateView,
  { namespace, service }: { readonly namespace: string; readonly service: string },
): readonly ServiceRow[] {
  const found =
    service === ""
      ? Array.from(view.services.entries(), ([, row]) => row)
      : [findService(view, service)];
  return found
    .filter((row) => row !== undefined)
    .filter(({ spec }) => namespace === "" || spec.Namespace === namespace)
    .sort((a, b) => compareStrings(a.spec.Name, b.spec.Name));
}

function compareByName(a: { readonly name: string }, b: { readonly name: string }): number {
  return compareStrings(a.name, b.name);
}
