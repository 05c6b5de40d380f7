import type { RandomSource } from "../lib/platform/index.ts";
import { generateSwarmId } from "../model/workload/index.ts";
import { MAX_RANDOM_TASK_IDS_PER_BATCH, TASK_ID_BATCH_PREFIX_LENGTH } from "./limits.ts";

/**
 * Generates task IDs. IDs in a large batch share a prefix to keep them adjacent in the store, so a
 * write copies only a few tree nodes instead of one per task.
 */
export class TaskIdGenerator {
  readonly #random: Pick<RandomSource, "int">;
  #count = 0;
  #prefix = "";

  constructor(random: Pick<RandomSource, "int">) {
    this.#random = random;
  }

  beginBatch(): void {
    this.#count = 0;
    this.#prefix = "";
  }

  next(): string {
    const id = generateSwarmId(this.#random, this.#prefix);
    if (++this.#count === MAX_RANDOM_TASK_IDS_PER_BATCH)
      this.#prefix = id.slice(0, TASK_ID_BATCH_PREFIX_LENGTH);
    return id;
  }
}
