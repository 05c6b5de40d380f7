import type { MetricLabels, MetricsSeries } from "./interfaces.ts";

/** Count, sum, minimum, maximum and standard deviation of one interval, for the JSON metrics. */
export class MetricAggregate {
  #count = 0;
  #sum = 0;
  #sumOfSquares = 0;
  #min = 0;
  #max = 0;

  add(value: number): void {
    this.#min = this.#count === 0 || value < this.#min ? value : this.#min;
    this.#max = this.#count === 0 || value > this.#max ? value : this.#max;
    this.#count++;
    this.#sum += value;
    this.#sumOfSquares += value * value;
  }

  /**
   * Returns the values in Consul's format. An empty interval reports zeros, so that no series is
   * missing or NaN.
   */
  toSeries(name: string, labels: MetricLabels, intervalMs: number): MetricsSeries {
    return {
      Name: name,
      Count: this.#count,
      Rate: this.#sum / (intervalMs / 1000),
      Sum: this.#sum,
      Min: this.#min,
      Max: this.#max,
      Mean: this.#count === 0 ? 0 : this.#sum / this.#count,
      Stddev: this.#deviation(),
      Labels: labels,
    };
  }

  /**
   * Returns the sample standard deviation (divided by n - 1), as Consul does, or 0 for fewer than
   * two values.
   */
  #deviation(): number {
    if (this.#count < 2) return 0;
    const variance =
      (this.#sumOfSquares - (this.#sum * this.#sum) / this.#count) / (this.#count - 1);
    return Math.sqrt(Math.max(0, variance)); // Rounding can make the variance slightly negative.
  }
}
