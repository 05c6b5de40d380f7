import type { NodeUsage, OverviewNode } from "../../../model/index.ts";
import { getResourceAmount, type UsageMetricName } from "../../usage/data.ts";

/** A node with its latest sample. */
export interface NodeWithUsage extends OverviewNode {
  readonly sample: NodeUsage | undefined;
}

/** One resource of a node or of the cluster. `used` is undefined if there is no sample. */
export interface ResourceLoad {
  readonly capacity: number;
  readonly reserved: number;
  readonly used: number | undefined;
}

export function joinNodesWithUsage(
  nodes: readonly OverviewNode[],
  samples: readonly NodeUsage[],
): readonly NodeWithUsage[] {
  const byName = new Map(samples.map((sample) => [sample.name, sample]));
  return nodes.map((node) => ({ ...node, sample: byName.get(node.Name) }));
}

export function getNodeLoad(
  { sample, Capacity, Reserved }: NodeWithUsage,
  metric: UsageMetricName,
): ResourceLoad {
  return {
    capacity: sample?.capacity?.[metric] ?? getResourceAmount(Capacity, metric),
    reserved: getResourceAmount(Reserved, metric),
    used: sample?.usage?.[metric] ?? undefined,
  };
}

/**
 * Sums the load of the nodes that have a usage sample. Nodes without a sample are excluded, because
 * counting their capacity would understate utilization.
 */
export function getClusterLoad(
  nodes: readonly NodeWithUsage[],
  metric: UsageMetricName,
): ResourceLoad {
  const loads = nodes
    .map((node) => getNodeLoad(node, metric))
    .filter(({ used }) => used !== undefined);
  const sum = (field: keyof ResourceLoad): number =>
    loads.reduce((total, load) => total + (load[field] ?? 0), 0);
  return {
    capacity: sum("capacity"),
    reserved: sum("reserved"),
    used: loads.length === 0 ? undefined : sum("used"),
  };
}

/** Returns the used fraction of the capacity, or `undefined` if either is unknown. */
export function getUtilization({ used, capacity }: ResourceLoad): number | undefined {
  return used === undefined || capacity === 0 ? undefined : used / capacity;
}
