import type { Random } from "../lib/platform/index.ts";
import { newSwarmId } from "../model/index.ts";
import { scatteredTaskIds, sharedIdCharacters } from "./limits.ts";

/** Ids for new tasks. Those of a large batch begin alike, which keeps them together in the store: a write then copies a few nodes of the tree, not one for each task. */
export class TaskIds {
  readonly #random: Pick<Random, "int">;
  #given = 0;
  #prefix = "";

  constructor(random: Pick<Random, "int">) {
    this.#random = random;
  }

  beginBatch(): void {
    this.#given = 0;
    this.#prefix = "";
  }

  next(): string {
    const id = newSwarmId(this.#random, this.#prefix);
    if (++this.#given === scatteredTaskIds) this.#prefix = id.slice(0, sharedIdCharacters);
    return id;
  }
}
