import type { GenericResource, TaskRow } from "../../model/index.ts";
import type { Host } from "./node-loads.ts";
import { isWanted } from "./states.ts";

const NONE: ReadonlySet<string> = new Set();

/** Tasks whose reservations a node can no longer meet since its resources have shrunk. The oldest tasks stay; what is about to stop needs nothing. */
export function withoutResources(host: Host): ReadonlySet<string> {
  const own = host.node.description?.Resources;
  if (own === undefined) return NONE;
  const left = new Map<string, number>();
  for (const [kind, amount] of amountsOf(own, own.GenericResources ?? [])) left.set(kind, (left.get(kind) ?? 0) + amount);
  const without = new Set<string>();
  for (const task of [...host.reserving.values()].filter(isWanted).sort(oldestFirst)) {
    const needs = amountsOf(task.spec.Resources?.Reservations ?? {}, task.genericResources);
    if (needs.some(([kind, amount]) => amount > (left.get(kind) ?? 0))) without.add(task.id);
    else for (const [kind, amount] of needs) left.set(kind, (left.get(kind) ?? 0) - amount);
  }
  return without;
}

/** The usual case, told without a look at the tasks. */
export function hasEnough(host: Host): boolean {
  return host.nanoCpus <= host.ownNanoCpus && host.memoryBytes <= host.ownMemoryBytes && host.generic.size + host.named.size === 0;
}

type Amount = readonly [kind: string, amount: number];

function amountsOf(
  { NanoCPUs = 0, MemoryBytes = 0 }: { readonly NanoCPUs?: number; readonly MemoryBytes?: number },
  generic: readonly GenericResource[],
): readonly Amount[] {
  const others = generic.flatMap(({ DiscreteResourceSpec: some, NamedResourceSpec: one }): readonly Amount[] => [
    ...(some === undefined ? [] : [[`some ${some.Kind}`, some.Value] as const]),
    ...(one === undefined ? [] : [[`one ${one.Kind}=${one.Value}`, 1] as const]),
  ]);
  return [["cpu", NanoCPUs], ["memory", MemoryBytes], ...others];
}

function oldestFirst(a: TaskRow, b: TaskRow): number {
  return a.createdAt - b.createdAt || (a.id < b.id ? -1 : 1);
}
