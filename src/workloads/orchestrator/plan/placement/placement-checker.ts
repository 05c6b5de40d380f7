import { type Explanation, explain } from "../../../../model/index.ts";
import {
  getDriverCapability,
  getServiceView,
  getTaskView,
  isTaskEngineUnreachable,
  matchesNodeSelectors,
  type NodeRow,
  type PlacementRules,
  type ServiceRow,
  type TaskDecisionSource,
  type TaskRow,
} from "../../../../model/workload/index.ts";
import { hasLeftCluster } from "../node-status.ts";
import { hasTaskBegunStarting, shouldTaskRun } from "../states.ts";
import { compileConstraints, type NodePredicate } from "./constraint.ts";
import { isTaskScheduled, type NodeLoadTracker, type SchedulerNodeInfo } from "./node-loads.ts";
import { findOvercommittedTasks, isWithinCapacity } from "./overcommit.ts";

/**
 * Whether a task can stay on its node. `good`: it can. `lost`: the node is down or removed, so the
 * task's state is unknown. `moving`: the task may be healthy but must be relocated.
 */
export type TaskPlacementStatus =
  | { readonly kind: "good" }
  | {
      readonly kind: "lost";
      readonly gone: boolean;
      /** Set if only the agent is absent, so that the task probably still runs. */
      readonly machineAnswers?: boolean;
      readonly message?: Explanation;
    }
  | { readonly kind: "moving"; readonly by: TaskDecisionSource; readonly message: Explanation };

const GOOD: TaskPlacementStatus = { kind: "good" };
const GONE: TaskPlacementStatus = { kind: "lost", gone: true };
const DOWN: TaskPlacementStatus = { kind: "lost", gone: false };
const UNATTENDED: TaskPlacementStatus = { kind: "lost", gone: false, machineAnswers: true };
const ENGINE_LOST: TaskPlacementStatus = {
  kind: "lost",
  gone: false,
  message: explain("assigned-node-engine"),
};
const DRAINED: TaskPlacementStatus = {
  kind: "moving",
  by: "drain",
  message: explain("assigned-node-drained"),
};
const LEAVING: TaskPlacementStatus = {
  kind: "moving",
  by: "drain",
  message: explain("assigned-node-leaving"),
};
const MISPLACED: TaskPlacementStatus = {
  kind: "moving",
  by: "constraint",
  message: explain("assigned-node-constraints"),
};
const TOO_SMALL: TaskPlacementStatus = {
  kind: "moving",
  by: "resources",
  message: explain("assigned-node-resources"),
};

/**
 * Reports whether the node's container engine may have started the task. Returns false for a
 * pending task. Also returns false for a task that should run but has not started, because
 * `checkDriver` reschedules such a task.
 */
function mayHaveReachedEngine(task: TaskRow): boolean {
  return isTaskScheduled(task) && (hasTaskBegunStarting(task) || !shouldTaskRun(task));
}

/** Marks an unstarted task for relocation if its node's task driver is no longer available. */
function checkDriver(task: TaskRow, { description }: NodeRow): TaskPlacementStatus | undefined {
  const missing = description?.MissingCapabilities;
  if (missing === undefined || hasTaskBegunStarting(task) || !isTaskScheduled(task))
    return undefined;
  const capability = getDriverCapability(task);
  if (missing[capability] === undefined) return undefined;
  return {
    kind: "moving",
    by: "scheduler",
    message: explain("capability-lost", { what: explain(`capability-${capability}`) }),
  };
}

/** Evaluates whether the tasks of one service can stay on their nodes. */
export class TaskPlacementChecker {
  readonly #nodeLoads: NodeLoadTracker;
  readonly #placement: PlacementRules;
  /** Constraint predicates, cached by spec index. */
  readonly #tests = new Map<number, NodePredicate | undefined>();
  /** The tasks whose reservations no longer fit, by node ID. */
  readonly #evictedByNode = new Map<string, ReadonlySet<string>>();

  constructor(service: ServiceRow, nodeLoads: NodeLoadTracker) {
    this.#placement = getServiceView(service.spec).task.placement;
    this.#nodeLoads = nodeLoads;
  }

  of(task: TaskRow): TaskPlacementStatus {
    if (task.nodeId === "") return GOOD;
    const host = this.#nodeLoads.host(task.nodeId);
    if (host === undefined || hasLeftCluster(host.node)) return GONE;
    const { node } = host;
    if (node.status.state === "down") return node.status.machineAnswers ? UNATTENDED : DOWN;
    if (isTaskEngineUnreachable(task, node) && mayHaveReachedEngine(task)) return ENGINE_LOST;
    if (node.status.state === "disconnected") return LEAVING;
    if (node.spec.Availability === "drain") return DRAINED;
    const blocked = checkDriver(task, node);
    if (blocked !== undefined) return blocked;
    // Node selectors do not evict running tasks, except those of a global service, where the
    // selectors define the set of nodes.
    if (task.slot === 0 && !matchesNodeSelectors(this.#placement, node)) return MISPLACED;
    // Swarm never evicts tasks from a paused node.
    if (node.spec.Availability === "pause") return GOOD;
    if (this.#test(task)?.(node) === false) return MISPLACED;
    return this.#exceedsCapacity(task, host) ? TOO_SMALL : GOOD;
  }

  #exceedsCapacity({ id, nodeId, spec }: TaskRow, host: SchedulerNodeInfo): boolean {
    if (isWithinCapacity(host) || getTaskView(spec).reservations === undefined) return false;
    const known = this.#evictedByNode.get(nodeId) ?? findOvercommittedTasks(host);
    this.#evictedByNode.set(nodeId, known);
    return known.has(id);
  }

  /**
   * Returns a predicate that fails only if the node violates both the task's constraints and the
   * service's current ones. Newly added constraints are handled by the rolling update.
   */
  #test({ specIndex, spec }: TaskRow): NodePredicate | undefined {
    if (this.#tests.has(specIndex)) return this.#tests.get(specIndex);
    const own = getTaskView(spec).placement.Constraints;
    const current = this.#placement.Constraints;
    const [before, now] = [compileConstraints(own), compileConstraints(current)];
    const test: NodePredicate | undefined =
      own.length === 0 || current.length === 0 ? undefined : (node) => before(node) || now(node);
    this.#tests.set(specIndex, test);
    return test;
  }
}
