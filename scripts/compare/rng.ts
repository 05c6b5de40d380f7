/** A seeded, deterministic random number generator. */
export class Rng {
  #state: number;

  constructor(seed: number) {
    this.#state = (seed * 2_654_435_761) >>> 0;
  }

  /** Returns an integer in [0, bound). */
  below(bound: number): number {
    this.#state = (Math.imul(this.#state, 1_103_515_245) + 12_345) >>> 0;
    return (this.#state >>> 8) % bound;
  }

  pick<T>(items: readonly T[]): T {
    const item = items[this.below(items.length)];
    if (item === undefined && items.length === 0)
      throw new RangeError("There is nothing to pick from");
    return item as T; // The index is in range.
  }
}
