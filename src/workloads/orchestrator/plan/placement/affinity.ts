import { matchesLabelRequirements } from "../../../../lib/util/label-selector.ts";
import {
  getNodeLabels,
  getTaskView,
  matchesNodeSelectors,
  type NodeRow,
  type TaskAffinity,
  type TaskRow,
  type TaskView,
} from "../../../../model/workload/index.ts";
import { shouldTaskRun } from "../states.ts";

/**
 * A group of scheduled tasks that belong to the same version of a service, and are either all
 * stopping or all meant to run. They have the same labels and affinity rules.
 */
interface TaskGroup {
  readonly task: TaskView;
  readonly isStopping: boolean;
  readonly countsByNode: Map<string, number>;
}

/** An affinity rule together with the number of scheduled tasks that currently match it. */
export interface AffinityTerm {
  readonly rule: TaskAffinity;
  /** Number of matching tasks for each value of the topology label. */
  readonly counts: ReadonlyMap<string, number>;
  /** For a rule that limits the skew, the highest count at which a location can take the task. */
  readonly maxCount?: number;
}

interface NodeSource {
  find(nodeId: string): NodeRow | undefined;
  list(): readonly NodeRow[];
}

const NO_TERMS: readonly AffinityTerm[] = [];

/**
 * Tracks the node of each task that an affinity rule could select, including tasks that are
 * stopping.
 */
export class AffinityIndex {
  readonly #groupsByNamespace = new Map<string, Map<string, TaskGroup>>();
  readonly #nodes: NodeSource;

  constructor(nodes: NodeSource) {
    this.#nodes = nodes;
  }

  add({ spec, serviceId, specIndex, nodeId, desiredState, labels }: TaskRow, sign: 1 | -1): void {
    const view = getTaskView(spec);
    if (!view.isSubjectToAffinity) return;
    const task = labels === undefined ? view : { ...view, labels };
    const { namespace } = task;
    const groups = this.#groupsByNamespace.get(namespace) ?? new Map<string, TaskGroup>();
    const isStopping = !shouldTaskRun({ desiredState });
    const key = JSON.stringify([serviceId, specIndex, isStopping, labels, spec.AdmittedTemplate]);
    const group = groups.get(key) ?? { task, isStopping, countsByNode: new Map<string, number>() };
    const count = (group.countsByNode.get(nodeId) ?? 0) + sign;
    if (count > 0) group.countsByNode.set(nodeId, count);
    else group.countsByNode.delete(nodeId);
    if (group.countsByNode.size > 0) groups.set(key, group);
    else groups.delete(key);
    if (groups.size > 0) this.#groupsByNamespace.set(namespace, groups);
    else this.#groupsByNamespace.delete(namespace);
  }

  /**
   * Returns the affinity terms that apply to a task. They come from the task's own rules and from
   * the required anti-affinity rules of scheduled tasks that select this task.
   */
  listTerms(task: TaskView): readonly AffinityTerm[] {
    if (!task.isSubjectToAffinity) return NO_TERMS;
    const groups = [...(this.#groupsByNamespace.get(task.namespace)?.values() ?? [])];
    const own = task.placement.Affinities.flatMap((rule): readonly AffinityTerm[] => {
      const matching = groups.filter((group) => selects(rule, group.task));
      if (rule.Spread !== undefined) return this.#buildSpreadTerms(task, rule, matching);
      const counts = this.#countByLocation(matching, rule);
      // If no matching task is placed yet, a task that matches its own affinity rule may run on any
      // node.
      const isFirst = rule.Effect === "attract" && counts.size === 0 && selects(rule, task);
      return isFirst ? [] : [{ rule, counts }];
    });
    const others = groups.flatMap((group) =>
      group.task.placement.Affinities.filter(
        (rule) => rule.Required && rule.Effect === "repel" && selects(rule, task),
      ).map((rule) => ({ rule, counts: this.#countByLocation([group], rule) })),
    );
    return [...own, ...others];
  }

  /**
   * Returns the term of a rule that limits the skew. Only the nodes that the task could use count.
   * If none of them has the topology label, there is nothing to spread over, and no term.
   */
  #buildSpreadTerms(
    task: TaskView,
    rule: TaskAffinity,
    matching: readonly TaskGroup[],
  ): readonly AffinityTerm[] {
    const active = matching.filter(({ isStopping }) => !isStopping);
    const counts = new Map<string, number>();
    for (const node of this.#nodes.list()) {
      const location = getLocation(node, rule);
      const isUsable = node.status.state !== "down" && node.spec.Availability !== "drain";
      if (location === undefined || !isUsable || !matchesNodeSelectors(task.placement, node))
        continue;
      const count = active.reduce((sum, group) => sum + (group.countsByNode.get(node.id) ?? 0), 0);
      counts.set(location, (counts.get(location) ?? 0) + count);
    }
    if (rule.Spread === undefined || counts.size === 0) return NO_TERMS;
    const lowest = counts.size < rule.Spread.MinDomains ? 0 : Math.min(...counts.values());
    return [{ rule, counts, maxCount: lowest + rule.Spread.MaxSkew - Number(selects(rule, task)) }];
  }

  #countByLocation(groups: readonly TaskGroup[], rule: TaskAffinity): ReadonlyMap<string, number> {
    const counts = new Map<string, number>();
    for (const { countsByNode } of groups) {
      for (const [nodeId, count] of countsByNode) {
        const node = this.#nodes.find(nodeId);
        // Ignore tasks on lost nodes. Otherwise their anti-affinity would keep their replacements
        // out of the same zone.
        if (node === undefined || node.status.state === "down") continue;
        const location = getLocation(node, rule);
        if (location !== undefined) counts.set(location, (counts.get(location) ?? 0) + count);
      }
    }
    return counts;
  }
}

/**
 * Reports whether a node satisfies an affinity term. Always returns true if the term is only
 * a preference.
 */
export function satisfiesAffinity(node: NodeRow, term: AffinityTerm): boolean {
  if (term.maxCount !== undefined)
    return getLocation(node, term.rule) !== undefined && countNearby(node, term) <= term.maxCount;
  const { Required, Effect } = term.rule;
  return !Required || countNearby(node, term) > 0 === (Effect === "attract");
}

/** Returns a node's penalty under the preferred affinity rules. Lower is better. */
export function getAffinityPenalty(node: NodeRow, terms: readonly AffinityTerm[]): number {
  let penalty = 0;
  for (const term of terms)
    if (!term.rule.Required)
      penalty += countNearby(node, term) * (term.rule.Effect === "repel" ? 1 : -1);
  return penalty;
}

function countNearby(node: NodeRow, { rule, counts }: AffinityTerm): number {
  const location = getLocation(node, rule);
  return location === undefined ? 0 : (counts.get(location) ?? 0);
}

function getLocation(node: NodeRow, { TopologyKey }: TaskAffinity): string | undefined {
  const labels = getNodeLabels(node);
  return Object.hasOwn(labels, TopologyKey) ? labels[TopologyKey] : undefined;
}

function selects({ Selector }: TaskAffinity, { labels }: TaskView): boolean {
  return matchesLabelRequirements(Selector, labels);
}
