import { deepEqual } from "../../../../lib/util/deep-equal.ts";
import {
  addRoutePorts,
  getServiceView,
  getTaskView,
  listTaskPorts,
  type ServiceRow,
  type TaskRow,
} from "../../../../model/workload/index.ts";
import { hasTaskEverStarted } from "../liveness.ts";
import { compilePlacement, type NodePredicate } from "../placement/constraint.ts";
import type { NodeLookup } from "../placement/node-loads.ts";
import {
  haveSameCredentials,
  haveSamePlacement,
  haveSameTaskPorts,
  haveSameWorkload,
} from "./spec-changes.ts";

type Verdict = "current" | "outdated" | NodePredicate;

/**
 * Determines which tasks match a service's current spec. Changes to the name, labels, mode or
 * update config do not outdate tasks.
 */
export class TaskSpecMatcher {
  readonly #service: ServiceRow;
  readonly #findNode: NodeLookup;
  /** Cached by spec index, since tasks with the same index have the same spec. */
  readonly #verdicts = new Map<number, Verdict>();

  constructor(service: ServiceRow, findNode: NodeLookup) {
    this.#service = service;
    this.#findNode = findNode;
  }

  has(task: TaskRow): boolean {
    if (task.specIndex === this.#service.specIndex) return true;
    // If the registry credentials have changed, a task is outdated only if it has not started,
    // because it may still have to pull its image.
    if (
      !hasTaskEverStarted(task) &&
      !haveSameCredentials(task.spec, getServiceView(this.#service.spec).taskSpec)
    )
      return false;
    let verdict = this.#verdicts.get(task.specIndex);
    if (verdict === undefined) {
      verdict = this.#compare(task);
      this.#verdicts.set(task.specIndex, verdict);
    }
    if (typeof verdict === "string") return verdict === "current";
    // Only the placement changed, so the task is current if its node still qualifies.
    const node = this.#findNode(task.nodeId);
    return node !== undefined && verdict(node);
  }

  #compare({ spec, ports, networks }: TaskRow): Verdict {
    const { taskSpec, task, update } = getServiceView(this.#service.spec);
    const wanted = listTaskPorts(this.#service);
    // A task on a bridge network gets the ports of its routes together with its addresses.
    const isBridged = networks.some(({ addresses }) => addresses.length === 0);
    const hasSamePorts =
      haveSameTaskPorts(ports, wanted) ||
      (isBridged && haveSameTaskPorts(ports, addRoutePorts(wanted, this.#service.spec.Labels)));
    if (!hasSamePorts || !haveSameWorkload(spec, taskSpec)) return "outdated";
    if (haveSamePlacement(spec, taskSpec)) return "current";
    const hasSameAffinities = deepEqual(
      getTaskView(spec).placement.Affinities,
      task.placement.Affinities,
    );
    return update.kind === "budget" || !hasSameAffinities
      ? "outdated"
      : compilePlacement(task.placement);
  }
}
