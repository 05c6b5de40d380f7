const EMPTY = new Float64Array(0);

/** A fixed-size uniform random sample of a stream of numbers (reservoir sampling). */
export class Reservoir {
  readonly #size: number;
  /** Allocated lazily, because most series never receive a value. */
  #samples = EMPTY;
  #seen = 0;

  constructor(size: number) {
    this.#size = size;
  }

  add(value: number): void {
    if (this.#samples === EMPTY) this.#samples = new Float64Array(this.#size);
    const at =
      this.#seen < this.#samples.length ? this.#seen : Math.floor(Math.random() * (this.#seen + 1));
    this.#seen++;
    if (at < this.#samples.length) this.#samples[at] = value;
  }

  values(): Float64Array {
    return this.#samples.subarray(0, Math.min(this.#seen, this.#samples.length));
  }

  clear(): void {
    this.#seen = 0;
  }
}

/** Returns the given quantile (0 to 1) of the sorted values, or 0 if there are none. */
export function computeQuantile(sorted: Float64Array, quantile: number): number {
  return sorted[Math.min(sorted.length - 1, Math.floor(quantile * sorted.length))] ?? 0;
}
