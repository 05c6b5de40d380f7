import {
  type GenericResource,
  getTaskView,
  type TaskRow,
} from "../../../../model/workload/index.ts";
import { shouldTaskRun } from "../states.ts";
import type { SchedulerNodeInfo } from "./node-loads.ts";

const NONE: ReadonlySet<string> = new Set();

/**
 * Returns the IDs of tasks whose reservations no longer fit after a node's capacity shrank. The
 * oldest tasks are kept, and those that stop or wait for a predecessor are not counted.
 */
export function findOvercommittedTasks(host: SchedulerNodeInfo): ReadonlySet<string> {
  const capacity = host.node.description?.Resources;
  if (capacity === undefined) return NONE;
  const remaining = new Map<string, number>();
  for (const [kind, amount] of listAmounts(capacity, capacity.GenericResources ?? []))
    remaining.set(kind, (remaining.get(kind) ?? 0) + amount);
  const evicted = new Set<string>();
  for (const task of [...host.reserving.values()].filter(shouldTaskRun).sort(oldestFirst)) {
    if (task.desiredState === "ready") continue;
    const needs = listAmounts(getTaskView(task.spec).reservations ?? {}, task.genericResources);
    if (needs.some(([kind, amount]) => amount > (remaining.get(kind) ?? 0))) evicted.add(task.id);
    else
      for (const [kind, amount] of needs) remaining.set(kind, (remaining.get(kind) ?? 0) - amount);
  }
  return evicted;
}

/** Checks cheaply, without scanning tasks, that the node is not overcommitted. */
export function isWithinCapacity(host: SchedulerNodeInfo): boolean {
  return (
    host.nanoCpus <= host.ownNanoCpus &&
    host.memoryBytes <= host.ownMemoryBytes &&
    host.generic.size + host.named.size === 0
  );
}

type Amount = readonly [kind: string, amount: number];

function listAmounts(
  { NanoCPUs = 0, MemoryBytes = 0 }: { readonly NanoCPUs?: number; readonly MemoryBytes?: number },
  generic: readonly GenericResource[],
): readonly Amount[] {
  const others = generic.flatMap(
    ({ DiscreteResourceSpec: discrete, NamedResourceSpec: named }): readonly Amount[] => [
      ...(discrete === undefined ? [] : [[`some ${discrete.Kind}`, discrete.Value] as const]),
      ...(named === undefined ? [] : [[`one ${named.Kind}=${named.Value}`, 1] as const]),
    ],
  );
  return [["cpu", NanoCPUs], ["memory", MemoryBytes], ...others];
}

function oldestFirst(a: TaskRow, b: TaskRow): number {
  return a.createdAt - b.createdAt || (a.id < b.id ? -1 : 1);
}
