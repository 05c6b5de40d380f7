import { diffTrees } from "../../../../lib/util/cow-diff.ts";
import { CowTree } from "../../../../lib/util/cow-tree.ts";
import {
  isTaskNodeUnreachable,
  isTaskReady,
  type NodeRow,
  type ServiceRow,
  type TaskRow,
} from "../../../../model/index.ts";
import { shouldTaskRun } from "../../../../orchestrator/plan/index.ts";
import type { SwarmStateView } from "../../../../server/state/index.ts";

interface Counts {
  running: number;
  completed: number;
  /**
   * Maps each node ID to a global service's desired task count on that node. Finished tasks are not
   * counted.
   */
  readonly wantedByNode: Map<string, number>;
}

/**
 * Counts the tasks of each service. Tasks on lost nodes are excluded from the running and desired
 * counts. Updates are incremental, because recounting 100,000 tasks would block the event loop.
 */
export class ServiceTaskCounter {
  readonly #counts = new Map<string, Counts>();
  #lastView: SwarmStateView | undefined;

  /**
   * Returns a service's task counts. For a job, only the latest run is counted. `wanted`, the
   * desired count, is 0 for replicated services.
   */
  of(
    view: SwarmStateView,
    { id, job }: Pick<ServiceRow, "id" | "job">,
  ): { readonly running: number; readonly completed: number; readonly wanted: number } {
    if (
      view.tasks.root !== this.#lastView?.tasks.root ||
      view.nodes.root !== this.#lastView.nodes.root
    )
      this.#advance(view);
    const counts = this.#counts.get(countsKey(id, job?.iteration));
    return {
      running: counts?.running ?? 0,
      completed: counts?.completed ?? 0,
      wanted: counts?.wantedByNode.size ?? 0,
    };
  }

  #advance(view: SwarmStateView): void {
    const seen = this.#lastView;
    this.#lastView = view;
    for (const { key, before, after } of seen === undefined
      ? []
      : diffTrees(seen.nodes, view.nodes)) {
      for (const task of seen?.tasksOfNode(key) ?? []) {
        this.#count(task, before, -1);
        this.#count(task, after, 1);
      }
    }
    for (const { before, after } of diffTrees(
      seen?.tasks ?? new CowTree<TaskRow>().freeze(),
      view.tasks,
    )) {
      if (before !== undefined) this.#count(before, view.nodes.get(before.nodeId), -1);
      if (after !== undefined) this.#count(after, view.nodes.get(after.nodeId), 1);
    }
  }

  #count(task: TaskRow, node: NodeRow | undefined, by: 1 | -1): void {
    const { serviceId, jobIteration, status, slot, nodeId } = task;
    const key = countsKey(serviceId, jobIteration);
    const counts = this.#counts.get(key) ?? {
      running: 0,
      completed: 0,
      wantedByNode: new Map<string, number>(),
    };
    if (status.state === "complete") counts.completed += by;
    else if (!isTaskNodeUnreachable(task, node)) {
      if (isTaskReady(task)) counts.running += by;
      if (slot === 0 && shouldTaskRun(task))
        counts.wantedByNode.set(nodeId, (counts.wantedByNode.get(nodeId) ?? 0) + by);
      if (counts.wantedByNode.get(nodeId) === 0) counts.wantedByNode.delete(nodeId);
    }
    if (counts.running + counts.completed + counts.wantedByNode.size === 0)
      this.#counts.delete(key);
    else this.#counts.set(key, counts);
  }
}

function countsKey(serviceId: string, iteration: number | undefined): string {
  return iteration === undefined ? serviceId : `${serviceId} ${iteration}`;
}
