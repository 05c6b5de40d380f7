import type { TaskRow } from "../../../model/workload/index.ts";
import type { WorkloadStateView } from "../../../server/state/index.ts";
import { explainUnschedulable, findFailingFilter } from "./placement/filters.ts";
import { NodeLoadTracker } from "./placement/node-loads.ts";
import { getTaskRequirements, toSchedulingState } from "./placement/task-requirements.ts";
import { isTaskTerminal } from "./states.ts";

/** Tries out placements with the scheduler's filters, without changing the store. */
export class RelocationChecker {
  readonly #view: WorkloadStateView;
  readonly #nodeLoads = new NodeLoadTracker();
  readonly #nodeIds: string[] = [];
  /** The position in `#nodeIds` at which the last search ended. */
  #cursor = 0;

  /** The tasks in `leaving` count as stopped. */
  constructor(view: WorkloadStateView, leaving: readonly TaskRow[]) {
    this.#view = view;
    const omitted = new Set(leaving.map(({ id }) => id));
    for (const [nodeId, node] of view.nodes.entries()) {
      this.#nodeIds.push(nodeId);
      this.#nodeLoads.putNode(node);
      for (const task of view.tasksOfNode(nodeId))
        if (!isTaskTerminal(task) && !omitted.has(task.id)) this.#nodeLoads.change(undefined, task);
    }
  }

  /**
   * Places all of the tasks on a node, where they count for later calls. If one does not fit, places
   * none and returns the reason.
   */
  tryPlace(
    tasks: readonly TaskRow[],
    nodeId: string,
    overrides: { readonly isPinned?: boolean } = {},
  ): string | undefined {
    const cluster = toSchedulingState(this.#view, this.#nodeLoads);
    const placed: TaskRow[] = [];
    for (const task of tasks) {
      const host = this.#nodeLoads.host(nodeId);
      const needs = { ...getTaskRequirements(task, cluster), ...overrides, busyVolume: undefined };
      const filter = host === undefined ? "ready" : findFailingFilter(host, needs);
      if (filter !== undefined) {
        for (const other of placed) this.#nodeLoads.change(other, undefined);
        return `cannot run ${task.serviceName}: ${explainUnschedulable({ [filter]: 1 }).Text}`;
      }
      const assigned = { ...task, nodeId, status: { ...task.status, state: "assigned" as const } };
      this.#nodeLoads.change(undefined, assigned);
      placed.push(assigned);
    }
    return undefined;
  }

  /**
   * Places a task on any node, and returns false if it fits on none. Each search resumes the last
   * one, so that the replicas of a service do not all try the same unsuitable nodes.
   */
  tryPlaceAnywhere(task: TaskRow): boolean {
    const { length } = this.#nodeIds;
    for (let tried = 0; tried < length; tried++) {
      if (this.tryPlace([task], this.#nodeIds[this.#cursor] ?? "") === undefined) return true;
      this.#cursor = (this.#cursor + 1) % length;
    }
    return false;
  }
}
