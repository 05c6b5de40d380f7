import { getServiceView, type ServiceRow, type TaskRow } from "../../../../model/workload/index.ts";
import type { PlanState } from "../plan-state.ts";
import { hasPersistentVolumes, isStateful } from "../volumes/volumes.ts";
import { getSpreadValues } from "./candidates.ts";
import { findFailingFilter } from "./filters.ts";
import type { SchedulerNodeInfo } from "./node-loads.ts";
import { getTaskRequirements } from "./task-requirements.ts";

/** A proposed move of a task to a less loaded node. */
export interface RebalanceMove {
  readonly task: TaskRow;
  readonly from: SchedulerNodeInfo;
  readonly to: SchedulerNodeInfo;
}

/** Returns why a service's tasks cannot be rebalanced, or `undefined` if they can. */
export function getUnmovableReason(service: ServiceRow): string | undefined {
  const { mode, options, update, identity, task, taskSpec } = getServiceView(service.spec);
  if (mode.kind !== "replicated") return "it is not replicated";
  if (options.placement === "binpack") return "it uses binpack placement";
  // With a single replica and stop-first order, moving the task would cause downtime.
  if (mode.replicas < 2 && update.order !== "start-first")
    return "it has one task, and is not updated start-first";
  if (identity !== "none") return "its replicas have stable identities";
  if (isStateful(service) || hasPersistentVolumes(taskSpec))
    return "its tasks keep data on their nodes";
  const isCached = options.volumes === "cache";
  const writes = (task.main.Mounts ?? []).some(
    ({ Type, ReadOnly }) =>
      ((Type === "volume" && !isCached) || Type === "bind") && ReadOnly !== true,
  );
  return writes ? "its tasks keep data on their nodes" : undefined;
}

/**
 * Returns the best rebalancing move. It moves a task from the service's most loaded node to the
 * least loaded node on which the task fits. If `all` is set, moves that only balance the nodes'
 * total task counts are also considered. Every move strictly improves the balance, so rebalancing
 * terminates.
 */
export function findBestMove(
  service: ServiceRow,
  tasks: readonly TaskRow[],
  { planState, all }: { readonly planState: PlanState; readonly all: boolean },
): RebalanceMove | undefined {
  const [first] = tasks;
  if (first === undefined) return undefined;
  const needs = getTaskRequirements(first, planState);
  const getLoad = createLoadCalculator(service, planState);
  // A node gives up its highest slot, so that a preview names the task that the planner moves.
  const byNode = new Map<string, TaskRow>();
  for (const task of tasks)
    if (task.slot >= (byNode.get(task.nodeId)?.slot ?? 0)) byNode.set(task.nodeId, task);
  let from: HostLoad | undefined;
  let to: HostLoad | undefined;
  for (const host of planState.nodeLoads.hosts()) {
    const here = getLoad(host);
    if (byNode.has(host.node.id) && (from === undefined || compare(here, from) > 0)) from = here;
    if ((to === undefined || compare(here, to) < 0) && findFailingFilter(host, needs) === undefined)
      to = here;
  }
  const task = byNode.get(from?.host.node.id ?? "");
  if (from === undefined || to === undefined || task === undefined || !improves(from, to, all))
    return undefined;
  return { task, from: from.host, to: to.host };
}

interface HostLoad {
  readonly host: SchedulerNodeInfo;
  /**
   * One entry per spread preference: the group of nodes that this node belongs to, and the number
   * of the service's tasks in that group.
   */
  readonly branches: readonly (readonly [branch: string, tasks: number])[];
  /** Task counts on the node: for this service, and for all services. */
  readonly own: number;
  readonly all: number;
}

function createLoadCalculator(
  { id, spec }: ServiceRow,
  { nodeLoads }: PlanState,
): (host: SchedulerNodeInfo) => HostLoad {
  const preferences = getServiceView(spec).task.placement.Preferences;
  const listBranches = ({ node }: SchedulerNodeInfo): readonly string[] => {
    const values = getSpreadValues(node, preferences);
    return values.map((_, at) => values.slice(0, at + 1).join("\0"));
  };
  const counts = new Map<string, number>();
  if (preferences.length > 0) {
    for (const host of nodeLoads.hosts())
      for (const branch of listBranches(host))
        counts.set(branch, (counts.get(branch) ?? 0) + host.countTasks(id));
  }
  return (host) => ({
    host,
    branches:
      preferences.length === 0
        ? []
        : listBranches(host).map((branch) => [branch, counts.get(branch) ?? 0]),
    own: host.countTasks(id),
    all: host.tasks,
  });
}

function compare(a: HostLoad, b: HostLoad): number {
  for (const [at, [, tasks]] of a.branches.entries()) {
    const difference = tasks - (b.branches[at]?.[1] ?? 0);
    if (difference !== 0) return difference;
  }
  return a.own - b.own || a.all - b.all;
}

function improves(from: HostLoad, to: HostLoad, all: boolean): boolean {
  const differences = from.branches.flatMap(([branch, tasks], at) =>
    to.branches[at]?.[0] === branch ? [] : [tasks - (to.branches[at]?.[1] ?? 0)],
  );
  for (const difference of [...differences, from.own - to.own]) {
    if (difference >= 2) return true;
    // The source has no more tasks than the destination, so a move would not improve the balance.
    if (difference < 1) return false;
  }
  return all && from.all - to.all >= 2;
}
