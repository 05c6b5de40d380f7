// Decides which tasks receive traffic: all those of the best rank that has any.
import { deepEqual } from "../../../lib/util/deep-equal.ts";
import {
  hasTaskContainerExited,
  isTaskNodeUnreachable,
  isTaskServing,
  type TaskDecisionSource,
  type TaskRoutingInfo,
  type TaskRow,
} from "../../../model/workload/index.ts";
import type { WorkloadStateView } from "../../../server/state/index.ts";
import { hasLeftCluster, hasRunningContainer, isRunning, shouldTaskRun } from "../plan/index.ts";

/**
 * The ranks, best first. `unhealthy`: the container has been healthy and still runs. `presumed`: it
 * was ready at its last report, but its agent is silent or is about to stop it for a successor.
 * `rejected`: it is ready, but its revision has failed its requests. `starting`: it runs, and has
 * not been healthy yet, or is neither ready nor accepted.
 */
const RANKS = ["ready", "unhealthy", "presumed", "rejected", "starting"] as const;
type BackendRank = (typeof RANKS)[number];

export interface RankedBackend {
  readonly rank: BackendRank;
  readonly info: TaskRoutingInfo;
}

const HANDOVER_CAUSES: readonly TaskDecisionSource[] = ["update", "rollback", "drain", "rebalance"];
const NO_BACKENDS: ReadonlyMap<string, TaskRoutingInfo> = new Map();

/**
 * Returns a task's rank, or `undefined` if it must get no traffic. `acceptsUnhealthy` is for Compose
 * services, because health does not affect traffic under docker compose.
 */
export function rankBackend(
  view: WorkloadStateView,
  task: TaskRow,
  { isReady = isTaskServing(task), acceptsUnhealthy = false } = {},
): BackendRank | undefined {
  const node = view.nodes.get(task.nodeId);
  if (node === undefined || hasLeftCluster(node) || hasTaskContainerExited(task)) return undefined;
  // A lost task that was told to stop may be writing to a volume that now lives elsewhere.
  if (isTaskNodeUnreachable(task, node))
    return isReady && shouldTaskRun(task) ? "presumed" : undefined;
  if (!shouldTaskRun(task))
    return isReady && HANDOVER_CAUSES.includes(task.reason?.by ?? "user") ? "presumed" : undefined;
  if (isReady) return "ready";
  if (!acceptsUnhealthy || !hasRunningContainer(task)) return undefined;
  return isRunning(task) ? "unhealthy" : "starting";
}

/** The possible backends of one service or endpoint. */
export class BackendSet {
  readonly #byRank: Partial<Record<BackendRank, Map<string, TaskRoutingInfo>>> = {};

  /** The tasks that receive traffic, by ID. */
  get active(): ReadonlyMap<string, TaskRoutingInfo> {
    return RANKS.map((rank) => this.#byRank[rank]).find((tasks) => tasks?.size) ?? NO_BACKENDS;
  }

  /**
   * Stores or removes a task. Returns the IDs whose entries in `active` have changed, and whether
   * an entry was removed or replaced.
   */
  set(
    taskId: string,
    backend: RankedBackend | undefined,
  ): { readonly changed: readonly string[]; readonly isRemoval: boolean } {
    const before = this.active;
    const previous = before.get(taskId);
    for (const rank of RANKS) if (rank !== backend?.rank) this.#byRank[rank]?.delete(taskId);
    if (backend !== undefined) {
      const peers = this.#byRank[backend.rank] ?? new Map<string, TaskRoutingInfo>();
      this.#byRank[backend.rank] = peers.set(taskId, backend.info);
    }
    const after = this.active;
    const switched = before === after ? [] : [...before.keys(), ...after.keys()];
    const others = switched.filter((id) => id !== taskId);
    const hasChanged = !deepEqual(previous, after.get(taskId));
    return {
      changed: hasChanged ? [taskId, ...others] : others,
      isRemoval: others.length > 0 || (hasChanged && previous !== undefined),
    };
  }
}
