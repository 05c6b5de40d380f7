import { type Explanation, orderRemedies } from "../../../../model/index.ts";
import type { TaskRow } from "../../../../model/workload/index.ts";
import type { WorkloadStateView } from "../../../../server/state/index.ts";
import { NodeLoadTracker, type SchedulerNodeInfo } from "../placement/node-loads.ts";
import { needsScheduling } from "../placement/place.ts";
import { toSchedulingState } from "../placement/task-requirements.ts";
import { isTaskTerminal } from "../states.ts";
import { suggestSchedulingFixes } from "./remedies.ts";
import { VolumeBindingExplainer } from "./volume-bindings.ts";
import { suggestBlockedSlotFix } from "./waiting.ts";

/** Returns the remedies of each task by its ID. Yields after each unit of work. */
export function* suggestRemedies(
  view: WorkloadStateView,
  tasks: readonly TaskRow[],
  now: number,
): Generator<void, ReadonlyMap<string, readonly Explanation[]>> {
  const nodeLoads = tasks.some(needsScheduling)
    ? yield* buildNodeLoads(view)
    : new NodeLoadTracker();
  const boundSlots = new VolumeBindingExplainer(view, now);
  yield* boundSlots.prepare(tasks);
  /** Tasks with the same spec need the same fixes. */
  const cache = new Map<string, readonly Explanation[]>();
  const suggest = (task: TaskRow): readonly Explanation[] => {
    if (!needsScheduling(task)) return suggestBlockedSlotFix(view, task);
    const key = `${task.serviceId} ${task.specIndex} ${task.nodeId}`;
    const fixes =
      cache.get(key) ??
      suggestSchedulingFixes(task, listHosts(task, nodeLoads), toSchedulingState(view, nodeLoads));
    cache.set(key, fixes);
    return fixes;
  };
  const remedies = new Map<string, readonly Explanation[]>();
  for (const task of tasks) {
    remedies.set(task.id, orderRemedies(boundSlots.remediesFor(task, nodeLoads) ?? suggest(task)));
    yield;
  }
  return remedies;
}

/** Computes the load on every node. */
function* buildNodeLoads(view: WorkloadStateView): Generator<void, NodeLoadTracker> {
  const nodeLoads = new NodeLoadTracker();
  for (const [id, node] of view.nodes.entries()) {
    nodeLoads.putNode(node);
    for (const task of view.tasksOfNode(id))
      if (!isTaskTerminal(task)) nodeLoads.change(undefined, task);
    yield;
  }
  return nodeLoads;
}

function listHosts({ nodeId }: TaskRow, nodeLoads: NodeLoadTracker): Iterable<SchedulerNodeInfo> {
  if (nodeId === "") return nodeLoads.hosts();
  const own = nodeLoads.host(nodeId);
  return own === undefined ? [] : [own];
}
