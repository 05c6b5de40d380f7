import type { ServiceRow, TaskRow } from "../../model/index.ts";
import { spreadValues } from "./candidates.ts";
import { excludedBy } from "./filters.ts";
import { PLACEMENT_LABEL, VOLUMES_LABEL, wordIn } from "./labels.ts";
import { needsOf } from "./needs.ts";
import type { Host } from "./node-loads.ts";
import type { PlanState } from "./plan-state.ts";
import { isStateful } from "./volumes.ts";

/** A task that would be better off on another node. */
export interface Move {
  readonly task: TaskRow;
  readonly from: Host;
  readonly to: Host;
}

/** Why the tasks of a service stay where they are, however full their nodes are; `undefined`: they can be moved. */
export function fixedBecause(service: ServiceRow): string | undefined {
  const { spec } = service;
  const { Mode, Labels, TaskTemplate, UpdateConfig } = spec;
  if (Mode.Replicated === undefined) return "it is not replicated";
  if (Labels[PLACEMENT_LABEL] === "binpack") return "it fills one node after the other on purpose";
  // A stop-first move would interrupt the only task.
  if ((Mode.Replicated.Replicas ?? 1) < 2 && UpdateConfig?.Order !== "start-first") return "it has one task, and is not updated start-first";
  if (isStateful(service)) return "its tasks keep data on their nodes";
  const isCached = wordIn(spec, VOLUMES_LABEL) === "cache";
  const writes = (TaskTemplate.ContainerSpec?.Mounts ?? []).some(
    ({ Type, ReadOnly }) => ((Type === "volume" && !isCached) || Type === "bind") && ReadOnly !== true,
  );
  return writes ? "its tasks keep data on their nodes" : undefined;
}

/**
 * The move that makes a service more even: from its fullest node to the emptiest one that the task fits on. With `all`, moves count too that only even out how many
 * tasks of any service nodes have. Each makes the whole more even, so that they come to an end.
 */
export function bestMove(
  service: ServiceRow,
  tasks: readonly TaskRow[],
  { planState, all }: { readonly planState: PlanState; readonly all: boolean },
): Move | undefined {
  const [first] = tasks;
  if (first === undefined) return undefined;
  const needs = needsOf(first, planState);
  const place = placer(service, planState);
  const byNode = new Map(tasks.map((task) => [task.nodeId, task]));
  let from: Place | undefined;
  let to: Place | undefined;
  for (const host of planState.nodeLoads.hosts()) {
    const here = place(host);
    if (byNode.has(host.node.id) && (from === undefined || compare(here, from) > 0)) from = here;
    if ((to === undefined || compare(here, to) < 0) && excludedBy(host, needs) === undefined) to = here;
  }
  const task = byNode.get(from?.host.node.id ?? "");
  if (from === undefined || to === undefined || task === undefined || !improves(from, to, all)) return undefined;
  return { task, from: from.host, to: to.host };
}

interface Place {
  readonly host: Host;
  /** Tasks of the service in each branch of its placement preferences that the node is in, with the branch. */
  readonly branches: readonly (readonly [branch: string, tasks: number])[];
  /** Tasks of the service, and of all services. */
  readonly own: number;
  readonly all: number;
}

function placer({ id, spec }: ServiceRow, { nodeLoads }: PlanState): (host: Host) => Place {
  const preferences = spec.TaskTemplate.Placement?.Preferences ?? [];
  const branchesOf = ({ node }: Host): readonly string[] => {
    const values = spreadValues(node, preferences);
    return values.map((_, at) => values.slice(0, at + 1).join("\0"));
  };
  const counts = new Map<string, number>();
  if (preferences.length > 0) {
    for (const host of nodeLoads.hosts()) for (const branch of branchesOf(host)) counts.set(branch, (counts.get(branch) ?? 0) + host.tasksOf(id));
  }
  return (host) => ({
    host,
    branches: preferences.length === 0 ? [] : branchesOf(host).map((branch) => [branch, counts.get(branch) ?? 0]),
    own: host.tasksOf(id),
    all: host.tasks,
  });
}

function compare(a: Place, b: Place): number {
  for (const [at, [, tasks]] of a.branches.entries()) {
    const difference = tasks - (b.branches[at]?.[1] ?? 0);
    if (difference !== 0) return difference;
  }
  return a.own - b.own || a.all - b.all;
}

function improves(from: Place, to: Place, all: boolean): boolean {
  const differences = from.branches.flatMap(([branch, tasks], at) => (to.branches[at]?.[0] === branch ? [] : [tasks - (to.branches[at]?.[1] ?? 0)]));
  for (const difference of [...differences, from.own - to.own]) {
    if (difference >= 2) return true;
    // One more here than there would be one more there than here.
    if (difference < 1) return false;
  }
  return all && from.all - to.all >= 2;
}
