import { diffTrees } from "../../../../src/lib/util/collections/cow-diff.ts";
import type { FrozenTree } from "../../../../src/lib/util/collections/cow-tree.ts";
import type { StateStore, WorkloadStateView } from "../../../../src/server/state/index.ts";

const MAX_VIEWS = 500;

/** The effect of one log entry. */
export interface StoreStep {
  readonly before: WorkloadStateView;
  readonly after: WorkloadStateView;
  readonly sizeBytes: number;
}

interface RowChange<Row> {
  readonly old: Row | undefined;
  readonly row: Row;
}

/** Lists the rows that were created or changed between two versions of a table. */
export function listWrites<Row>(before: FrozenTree<Row>, after: FrozenTree<Row>): RowChange<Row>[] {
  return [...diffTrees(before, after)].flatMap(({ before: old, after: row }) =>
    row === undefined ? [] : [{ old, row }],
  );
}

/** Records the state after each log entry, from the first server that applies it. */
export class StoreHistory {
  readonly #onStep: (step: StoreStep) => void;
  readonly #observed = new WeakSet<StateStore>();
  /** The most recent consecutive states, oldest first. */
  #views: WorkloadStateView[] = [];
  #startIndex = 0;

  constructor(onStep: (step: StoreStep) => void) {
    this.#onStep = onStep;
  }

  get latest(): WorkloadStateView {
    const view = this.#views.at(-1);
    if (view === undefined) throw new Error("No server has been observed yet");
    return view;
  }

  /** The index since which no entry was missed and no snapshot was restored. */
  get startIndex(): number {
    return this.#startIndex;
  }

  findView(index: number | undefined): WorkloadStateView | undefined {
    return this.#views.findLast((view) => view.index === index);
  }

  /** Lists the retained states between two indexes, inclusive. */
  listViews(from: number, to: number): readonly WorkloadStateView[] {
    return this.#views.filter(({ index }) => index >= from && index <= to);
  }

  /** Intercepts a server's log entries. A watch would merge those that are applied together. */
  observe(state: StateStore): void {
    if (this.#observed.has(state)) return;
    this.#observed.add(state);
    if (this.#isAhead(state)) this.#restart(state);
    const applyPart = state.applyPart.bind(state);
    state.applyPart = (index, data) => {
      if (this.#isAhead(state)) this.#restart(state);
      const { generation } = state;
      const before = state.lastIndex === this.latest.index ? state.workloads.view() : undefined;
      const result = applyPart(index, data);
      if (!this.#isAhead(state)) return result;
      if (before === undefined || state.generation !== generation) this.#restart(state);
      else this.#append({ before, after: state.workloads.view(), sizeBytes: state.sizeBytes });
      return result;
    };
  }

  #isAhead(state: StateStore): boolean {
    return state.lastIndex > (this.#views.at(-1)?.index ?? -1);
  }

  #restart(state: StateStore): void {
    this.#views = [state.workloads.view()];
    this.#startIndex = state.lastIndex;
  }

  #append(step: StoreStep): void {
    if (this.#views.push(step.after) > MAX_VIEWS) this.#views.shift();
    this.#onStep(step);
  }
}
