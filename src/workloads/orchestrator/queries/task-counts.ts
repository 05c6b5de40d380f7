import { diffTrees } from "../../../lib/util/collections/cow-diff.ts";
import { CowTree, type FrozenTree, type TreeView } from "../../../lib/util/collections/cow-tree.ts";
import {
  getServiceView,
  isTaskNodeUnreachable,
  isTaskServing,
  type NodeRow,
  type ServiceReplicaCount,
  type ServiceRow,
  type ServiceTaskCounts,
  type TaskRow,
} from "../../../model/workload/index.ts";
import type { WorkloadStateView } from "../../../server/state/index.ts";
import { shouldTaskRun } from "../plan/index.ts";
import { listApplicationIds } from "./applications/membership.ts";
import { getImageName } from "./service-image.ts";

interface TaskCounts {
  readonly running: number;
  readonly completed: number;
  /** The number of nodes on which a global service should have a task, or 0 for other services. */
  readonly wanted: number;
}

/** The task counts of all services in one view of the store. Read them with `getServiceStatus`. */
type TaskCountsByService = TreeView<TaskCounts>;

interface CountedView {
  readonly view: WorkloadStateView;
  readonly counts: FrozenTree<TaskCounts>;
  /** The number of unfinished tasks of a global service on a node, by counts key and node ID. */
  readonly wanted: FrozenTree<number>;
}

const NO_TASKS: TaskCounts = { running: 0, completed: 0, wanted: 0 };

/**
 * Returns the running, desired and completed task counts that `docker service ls` shows. For a job,
 * only the latest run is counted.
 */
export function getServiceStatus(
  counts: TaskCountsByService,
  { id, job, spec }: ServiceRow,
): ServiceTaskCounts {
  const { running, completed, wanted } = counts.get(countsKey(id, job?.iteration)) ?? NO_TASKS;
  const { mode } = getServiceView(spec);
  const concurrent =
    mode.kind === "replicated-job" ? (mode.maxConcurrent ?? mode.completions) : undefined;
  return {
    RunningTasks: running,
    DesiredTasks: mode.kind === "replicated" ? mode.replicas : (concurrent ?? wanted),
    CompletedTasks: job === undefined ? 0 : completed,
  };
}

/** Counts the running and desired tasks of every service, yielding after each one. */
export function* countReplicas(
  view: WorkloadStateView,
  counter: ServiceTaskCounter,
): Generator<void, readonly ServiceReplicaCount[]> {
  const counts = yield* counter.count(view);
  const replicas: ServiceReplicaCount[] = [];
  for (const [, service] of view.services.entries()) {
    const { RunningTasks: running, DesiredTasks: desired } = getServiceStatus(counts, service);
    replicas.push({
      name: service.spec.Name,
      running,
      desired: service.job ? null : desired,
      image: getImageName(service.spec),
      applications: listApplicationIds(view, service.spec),
    });
    yield;
  }
  return replicas;
}

/**
 * Counts the tasks of each service. Tasks on lost nodes are excluded from the running and desired
 * counts. Each count starts from the previous result, because there may be 100,000 tasks.
 */
export class ServiceTaskCounter {
  #latest: CountedView | undefined;

  /** Counts the tasks in a view, yielding after each one. Several counts may be in progress. */
  *count(view: WorkloadStateView): Generator<void, TaskCountsByService> {
    const base = this.#latest;
    const tally = {
      counts: base ? CowTree.from(base.counts) : new CowTree<TaskCounts>(),
      wanted: base ? CowTree.from(base.wanted) : new CowTree<number>(),
    };
    for (const { key, before, after } of diffTrees(base?.view.nodes ?? view.nodes, view.nodes)) {
      for (const task of base?.view.tasksOfNode(key) ?? []) {
        countTask(tally, task, before, -1);
        countTask(tally, task, after, 1);
        yield;
      }
    }
    const oldTasks = base?.view.tasks ?? new CowTree<TaskRow>().freeze();
    for (const { before, after } of diffTrees(oldTasks, view.tasks)) {
      if (before !== undefined) countTask(tally, before, view.nodes.get(before.nodeId), -1);
      if (after !== undefined) countTask(tally, after, view.nodes.get(after.nodeId), 1);
      yield;
    }
    this.#latest = { view, counts: tally.counts.freeze(), wanted: tally.wanted.freeze() };
    return this.#latest.counts;
  }
}

/** Adds a task to the counts, or removes it. */
function countTask(
  tally: { readonly counts: CowTree<TaskCounts>; readonly wanted: CowTree<number> },
  task: TaskRow,
  node: NodeRow | undefined,
  by: 1 | -1,
): void {
  const { serviceId, jobIteration, status, slot, nodeId } = task;
  const key = countsKey(serviceId, jobIteration);
  let { running, completed, wanted } = tally.counts.get(key) ?? NO_TASKS;
  if (status.state === "complete") completed += by;
  else if (!isTaskNodeUnreachable(task, node)) {
    if (isTaskServing(task) && shouldTaskRun(task)) running += by;
    if (slot === 0 && shouldTaskRun(task)) {
      const nodeKey = `${key}/${nodeId}`;
      const before = tally.wanted.get(nodeKey) ?? 0;
      if (before + by === 0) tally.wanted.delete(nodeKey);
      else tally.wanted.set(nodeKey, before + by);
      if (before === 0 || before + by === 0) wanted += by;
    }
  }
  if (running + completed + wanted === 0) tally.counts.delete(key);
  else tally.counts.set(key, { running, completed, wanted });
}

function countsKey(serviceId: string, iteration: number | undefined): string {
  return iteration === undefined ? serviceId : `${serviceId} ${iteration}`;
}
