import { Heap, type HeapItem } from "../../../../lib/util/collections/heap.ts";
import type { NodeRow, PlacementRules } from "../../../../model/workload/index.ts";
import type { NodeFailurePredicate } from "../restart-policy.ts";
import type { SchedulerNodeInfo } from "./node-loads.ts";
import type { NodeRanking, ReplicaCounter } from "./strategy.ts";

interface CandidateOptions {
  readonly countReplicas: ReplicaCounter;
  readonly preferences: PlacementRules["Preferences"];
  readonly order: NodeRanking;
  readonly failures: NodeFailurePredicate;
  isSilent(node: NodeRow): boolean;
  fits(host: SchedulerNodeInfo): boolean;
}

interface Candidate extends HeapItem {
  readonly host: SchedulerNodeInfo;
  /** Whether the node is ranked below all others. */
  readonly last: boolean;
  score: number;
  tieBreak: number;
  /** The node's path in the spread tree, from the root. */
  readonly path: readonly Branch[];
}

/** A group of nodes with the same values for the spread labels. */
class Branch {
  /** Number of the service's tasks in this branch, including those on ineligible nodes. */
  tasks = 0;
  readonly children = new Map<string, Branch>();
  readonly candidates = new Heap(isBetter);
  /** Number of candidates in this subtree. */
  size = 0;
}

function isBetter(a: Candidate, b: Candidate): boolean {
  if (a.last !== b.last) return b.last;
  return a.score === b.score ? a.tieBreak < b.tieBreak : a.score < b.score;
}

/**
 * A priority queue of the eligible nodes for a group of identical tasks. The order is updated as
 * tasks are placed.
 */
export class CandidateNodeQueue {
  /** Number of nodes that were eligible initially. */
  readonly count: number;
  readonly #options: CandidateOptions;
  readonly #root: Branch;
  /** The path shared by all nodes when there are no spread preferences. */
  readonly #rootPath: readonly Branch[];

  constructor(hosts: Iterable<SchedulerNodeInfo>, options: CandidateOptions) {
    this.#options = options;
    this.#root = new Branch();
    this.#rootPath = [this.#root];
    for (const host of hosts) {
      const path = this.#getPath(host.node);
      if (path !== this.#rootPath)
        for (const branch of path) branch.tasks += options.countReplicas(host);
      if (options.fits(host))
        this.#add({
          host,
          last: options.failures(host.node.id) || options.isSilent(host.node),
          score: 0,
          tieBreak: 0,
          path,
          heapAt: -1,
        });
    }
    this.count = this.#root.size;
  }

  /**
   * Picks the best node for a slot and calls `place`, which must assign the task synchronously.
   * Returns `false` if no node is eligible.
   */
  place(slot: number, place: (host: SchedulerNodeInfo) => void): boolean {
    const skipped: Candidate[] = [];
    let found = this.#take();
    // Use a node on which this slot's previous task just failed only as a last resort.
    while (found !== undefined && this.#options.failures(found.host.node.id, slot)) {
      skipped.push(found);
      found = this.#take();
    }
    const chosen = found ?? skipped.shift();
    for (const candidate of skipped) this.#add(candidate);
    if (chosen === undefined) return false;
    place(chosen.host);
    for (const branch of chosen.path) branch.tasks += 1;
    if (this.#options.fits(chosen.host)) this.#add(chosen);
    return true;
  }

  #add(candidate: Candidate): void {
    candidate.score = this.#options.order.score(candidate.host);
    candidate.tieBreak = this.#options.order.tieBreak(candidate.host);
    candidate.path.at(-1)?.candidates.add(candidate);
    for (const branch of candidate.path) branch.size += 1;
  }

  #take(): Candidate | undefined {
    let branch = this.#root;
    while (branch.children.size > 0) {
      let least: Branch | undefined;
      for (const child of branch.children.values())
        if (child.size > 0 && (least === undefined || child.tasks < least.tasks)) least = child;
      if (least === undefined) return undefined;
      branch = least;
    }
    const candidate = branch.candidates.pop();
    for (const passed of candidate?.path ?? []) passed.size -= 1;
    return candidate;
  }

  #getPath(node: NodeRow): readonly Branch[] {
    if (this.#options.preferences.length === 0) return this.#rootPath;
    const path = [this.#root];
    let branch = this.#root;
    for (const value of getSpreadValues(node, this.#options.preferences)) {
      const next = branch.children.get(value) ?? new Branch();
      branch.children.set(value, next);
      path.push(next);
      branch = next;
    }
    return path;
  }
}

/** Returns the node's label value for each spread preference. */
export function getSpreadValues(
  node: NodeRow,
  preferences: PlacementRules["Preferences"],
): readonly string[] {
  return preferences.flatMap(({ Spread }) =>
    Spread === undefined ? [] : [getLabelValue(node, Spread.SpreadDescriptor)],
  );
}

/**
 * Resolves a descriptor such as `node.labels.zone` or `engine.labels.rack`. A missing label counts
 * as the empty value.
 */
function getLabelValue({ spec, description }: NodeRow, descriptor: string): string {
  const [owner, , ...name] = descriptor.split(".");
  const labels = owner?.toLowerCase() === "node" ? spec.Labels : description?.Engine.Labels;
  return labels?.[name.join(".")] ?? "";
}
