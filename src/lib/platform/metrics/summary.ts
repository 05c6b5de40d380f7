import type { MetricValue } from "prom-client";
import type { Clock, MetricLabels } from "../interfaces.ts";

/** Length of the time window over which Prometheus quantiles are computed. */
const QUANTILE_WINDOW_SECONDS = 60;
/** Maximum observations stored per series for quantiles. Beyond this, a random sample is stored. */
const MAX_QUANTILE_SAMPLES = 512;

const EMPTY = new Float64Array(0);

/** A fixed-size uniform random sample of a stream of numbers (reservoir sampling). */
class Reservoir {
  /** Allocated lazily, because most series never receive a value. */
  #samples = EMPTY;
  #seen = 0;

  add(value: number): void {
    if (this.#samples === EMPTY) this.#samples = new Float64Array(MAX_QUANTILE_SAMPLES);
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
function computeQuantile(sorted: Float64Array, quantile: number): number {
  return sorted[Math.min(sorted.length - 1, Math.floor(quantile * sorted.length))] ?? 0;
}

const QUANTILES = [0.5, 0.9, 0.99] as const; // Same as Consul.

/**
 * A Prometheus summary for one set of labels.
 *
 * The summary stores a bounded random sample of the last 30 to 60 seconds, and its quantiles are
 * exact as long as all values fit in the sample. Recording a value takes 0.05 µs, compared with 2.4
 * µs for prom-client's digest.
 */
export class SummarySeries {
  readonly #labels: MetricLabels;
  readonly #clock: Clock;
  #current = new Reservoir();
  #previous = new Reservoir();
  #currentSince: number;
  #count = 0;
  #sum = 0;

  constructor(labels: MetricLabels, clock: Clock) {
    this.#labels = labels;
    this.#clock = clock;
    this.#currentSince = clock.now();
  }

  observe(value: number): void {
    this.#count++;
    this.#sum += value;
    // Check for window rotation only every 16 observations, because reading the clock costs more
    // than the rest of this method.
    if ((this.#count & 0xf) === 0) this.#rotateWindow();
    this.#current.add(value);
  }

  toMetricValues(name: string): (MetricValue<string> & { metricName?: string })[] {
    this.#rotateWindow();
    const [current, previous] = [this.#current.values(), this.#previous.values()];
    const sorted = new Float64Array(current.length + previous.length);
    sorted.set(current);
    sorted.set(previous, current.length);
    sorted.sort();
    const quantiles = QUANTILES.map((quantile) => ({
      labels: { ...this.#labels, quantile },
      value: computeQuantile(sorted, quantile),
    }));
    return [
      ...quantiles,
      { metricName: `${name}_sum`, labels: this.#labels, value: this.#sum },
      { metricName: `${name}_count`, labels: this.#labels, value: this.#count },
    ];
  }

  #rotateWindow(): void {
    const now = this.#clock.now();
    const halves = Math.floor((now - this.#currentSince) / (QUANTILE_WINDOW_SECONDS * 500));
    if (halves === 0) return;
    [this.#current, this.#previous] = [this.#previous, this.#current];
    this.#current.clear();
    if (halves > 1) this.#previous.clear();
    this.#currentSince = now;
  }
}
