import type { Random } from "../lib/platform/index.ts";
import { newSwarmId } from "../model/index.ts";
import { FULLY_RANDOM_TASK_IDS, SHARED_ID_PREFIX_LENGTH } from "./limits.ts";

/**
 * Generates task IDs. IDs in a large batch share a prefix to keep them adjacent in the store, so a
 * write copies only a few tree nodes instead of one per task.
 */
export class TaskIdGenerator {
  readonly #random: Pick<Random, "int">;
  #count = 0;
  #prefix = "";

  constructor(random: Pick<Random, "int">) {
    this.#random = random;
  }

  beginBatch(): void {
    this.#count = 0;
    this.#prefix = "";
  }

  next(): string {
    const id = newSwarmId(this.#random, this.#prefix);
    if (++this.#count === FULLY_RANDOM_TASK_IDS)
      this.#prefix = id.slice(0, SHARED_ID_PREFIX_LENGTH);
    return id;
  }
}
