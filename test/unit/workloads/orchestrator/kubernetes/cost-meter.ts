import type { Clock } from "../../../../../src/lib/platform/index.ts";
import type { FrozenTree } from "../../../../../src/lib/util/collections/cow-tree.ts";
import { estimateSize } from "../../../../../src/lib/util/estimate-size.ts";
import { WORKLOAD_TABLES } from "../../../../../src/model/workload/index.ts";
import type { WorkloadStateView } from "../../../../../src/server/state/index.ts";
import type { KubeSwarm } from "./support.ts";

export interface Cost {
  /** Rows that were read, plus the points at which the controllers offered to yield. */
  operations: number;
  writtenBytes: number;
  /** The most rows that were read without offering to yield. */
  longestStep: number;
  largestEntryBytes: number;
}

/** Restarts a swarm's Kubernetes controllers with a context that counts their work. */
export class CostMeter {
  #cost = createCost();
  #step = 0;

  constructor(swarm: KubeSwarm) {
    const { context, clock: base } = swarm;
    const clock: Clock = {
      // A time slicer reads the clock after each step.
      now: () => {
        this.#cost.operations += 1;
        this.#step = 0;
        return base.now();
      },
      wall: () => base.wall(),
      soon: (run) => base.soon(run),
      after: (ms, run) => base.after(ms, run),
    };
    swarm.overrides = {
      platform: { ...context.platform, clock },
      view: () => this.#wrapView(context.view()),
      write: (changes, options) => {
        const bytes = estimateSize(changes);
        this.#cost.writtenBytes += bytes;
        this.#cost.largestEntryBytes = Math.max(this.#cost.largestEntryBytes, bytes);
        return context.write(changes, options);
      },
    };
    swarm.restartControllers();
  }

  /** Returns the cost since the previous call. */
  read(): Cost {
    const cost = this.#cost;
    this.#cost = createCost();
    return cost;
  }

  #countReads(rows: number): void {
    this.#cost.operations += rows;
    this.#step += rows;
    this.#cost.longestStep = Math.max(this.#cost.longestStep, this.#step);
  }

  #wrapView(view: WorkloadStateView): WorkloadStateView {
    const trees = WORKLOAD_TABLES.flatMap((table) =>
      table === "clusters" ? [] : [[table, this.#wrapTree(view[table])]],
    );
    return {
      index: view.index,
      cluster: view.cluster,
      ...Object.fromEntries(trees),
      idOf: (...args: Parameters<WorkloadStateView["idOf"]>) => view.idOf(...args),
      tasksOfService: (id: string) => {
        const tasks = view.tasksOfService(id);
        this.#countReads(tasks.length);
        return tasks;
      },
    };
  }

  #wrapTree(tree: FrozenTree<unknown>): FrozenTree<unknown> {
    const count = (): void => this.#countReads(1);
    return {
      root: tree.root,
      size: tree.size,
      get: (key) => {
        count();
        return tree.get(key);
      },
      *entries(from, to) {
        for (const entry of tree.entries(from, to)) {
          count();
          yield entry;
        }
      },
    };
  }
}

function createCost(): Cost {
  return { operations: 0, writtenBytes: 0, longestStep: 0, largestEntryBytes: 0 };
}
