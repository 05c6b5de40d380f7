import type { GenericResource } from "../../../../model/workload/index.ts";
import type { SchedulerNodeInfo } from "./node-loads.ts";
import type { TaskRequirements } from "./task-requirements.ts";

interface FreeResources {
  readonly amount: number;
  /** The free resource names, if the node advertises named resources. */
  readonly names: readonly string[];
}

/** Returns a node's unreserved amount of a generic resource, such as `gpu`. */
export function getFreeGenericResources(
  { node, generic, named }: SchedulerNodeInfo,
  kind: string,
): FreeResources {
  let amount = -(generic.get(kind) ?? 0);
  const names: string[] = [];
  for (const { DiscreteResourceSpec: discrete, NamedResourceSpec: one } of node.description
    ?.Resources.GenericResources ?? []) {
    if (discrete?.Kind === kind) amount += discrete.Value;
    if (one?.Kind === kind && !named.has(`${kind}=${one.Value}`)) names.push(one.Value);
  }
  return names.length > 0 ? { amount: names.length, names } : { amount, names };
}

/** Selects the generic resources to assign to a task. The node must have enough. */
export function claimGenericResources(
  host: SchedulerNodeInfo,
  { generic }: TaskRequirements,
): readonly GenericResource[] {
  return [...generic].flatMap(([Kind, amount]): readonly GenericResource[] => {
    const { names } = getFreeGenericResources(host, Kind);
    if (names.length === 0) return [{ DiscreteResourceSpec: { Kind, Value: amount } }];
    return names.slice(0, amount).map((Value) => ({ NamedResourceSpec: { Kind, Value } }));
  });
}
