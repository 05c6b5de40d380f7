import { Heap, type HeapItem } from "../../lib/util/heap.ts";
import type { NodeRow, Placement } from "../../model/index.ts";
import type { FailureHistory } from "./failure-history.ts";
import type { Host } from "./node-loads.ts";
import type { NodeOrder } from "./strategy.ts";

interface CandidateOptions {
  readonly serviceId: string;
  readonly preferences: NonNullable<Placement["Preferences"]>;
  readonly order: NodeOrder;
  readonly failures: FailureHistory;
  isSilent(node: NodeRow): boolean;
  fits(host: Host): boolean;
}

interface Candidate extends HeapItem {
  readonly host: Host;
  /** Comes after all others. */
  readonly last: boolean;
  score: number;
  tieBreak: number;
  /** The branches it is on, from the root. */
  readonly path: readonly Branch[];
}

/** Nodes that share the values of the labels that tasks are spread over. */
class Branch {
  /** Tasks of the service, on nodes that fit and others. */
  tasks = 0;
  readonly children = new Map<string, Branch>();
  readonly candidates = new Heap(isBetter);
  /** Candidates in it and below. */
  size = 0;
}

function isBetter(a: Candidate, b: Candidate): boolean {
  if (a.last !== b.last) return b.last;
  return a.score === b.score ? a.tieBreak < b.tieBreak : a.score < b.score;
}

/** The nodes that a group of like tasks can go to. Gives the best one first, and keeps the order while tasks are placed. */
export class Candidates {
  /** Nodes that fitted at the beginning. */
  readonly count: number;
  readonly #options: CandidateOptions;
  readonly #root: Branch;
  /** The way to a node when tasks are spread over no label. */
  readonly #trunk: readonly Branch[];

  constructor(hosts: Iterable<Host>, options: CandidateOptions) {
    this.#options = options;
    this.#root = new Branch();
    this.#trunk = [this.#root];
    for (const host of hosts) {
      const path = this.#pathOf(host.node);
      if (path !== this.#trunk) for (const branch of path) branch.tasks += host.tasksOf(options.serviceId);
      if (options.fits(host)) this.#add({ host, last: options.failures(host.node.id) || options.isSilent(host.node), score: 0, tieBreak: 0, path, heapAt: -1 });
    }
    this.count = this.#root.size;
  }

  /** The best node for a task of this slot; `place` has to put it there at once. Gives `false` when there is none. */
  place(slot: number, place: (host: Host) => void): boolean {
    const passedOver: Candidate[] = [];
    let found = this.#take();
    // One that just failed the last task of the slot is used only when there is no other.
    while (found !== undefined && this.#options.failures(found.host.node.id, slot)) {
      passedOver.push(found);
      found = this.#take();
    }
    const chosen = found ?? passedOver.shift();
    for (const candidate of passedOver) this.#add(candidate);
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
      for (const child of branch.children.values()) if (child.size > 0 && (least === undefined || child.tasks < least.tasks)) least = child;
      if (least === undefined) return undefined;
      branch = least;
    }
    const candidate = branch.candidates.pop();
    for (const passed of candidate?.path ?? []) passed.size -= 1;
    return candidate;
  }

  #pathOf(node: NodeRow): readonly Branch[] {
    if (this.#options.preferences.length === 0) return this.#trunk;
    const path = [this.#root];
    let branch = this.#root;
    for (const value of spreadValues(node, this.#options.preferences)) {
      const next = branch.children.get(value) ?? new Branch();
      branch.children.set(value, next);
      path.push(next);
      branch = next;
    }
    return path;
  }
}

/** The values by which a node is in one branch or another. */
export function spreadValues(node: NodeRow, preferences: NonNullable<Placement["Preferences"]>): readonly string[] {
  return preferences.flatMap(({ Spread }) => (Spread === undefined ? [] : [labelOf(node, Spread.SpreadDescriptor)]));
}

/** Of `node.labels.zone` or `engine.labels.rack`; a label that is missing is one more value. */
function labelOf({ spec, description }: NodeRow, descriptor: string): string {
  const [owner, , ...name] = descriptor.split(".");
  const labels = owner?.toLowerCase() === "node" ? spec.Labels : description?.Engine.Labels;
  return labels?.[name.join(".")] ?? "";
}
