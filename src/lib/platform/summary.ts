import type { MetricValue } from "prom-client";
import { QUANTILE_SAMPLES, QUANTILE_WINDOW_S } from "./limits.ts";
import type { Clock, MetricLabels } from "./ports.ts";
import { quantileOf, Reservoir } from "./reservoir.ts";

const QUANTILES = [0.5, 0.9, 0.99] as const; // Consul's own

/**
 * A Prometheus summary under one set of labels.
 *
 * In place of prom-client's own digest, which costs 2.4 µs an observation (measured), values go to a bounded random sample
 * of the last half to whole minute: 0.05 µs, and exact as long as there are not more than the sample holds.
 */
export class SummarySeries {
  readonly #labels: MetricLabels;
  readonly #clock: Clock;
  #current = new Reservoir(QUANTILE_SAMPLES);
  #previous = new Reservoir(QUANTILE_SAMPLES);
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
    if ((this.#count & 0xf) === 0) this.#turnOver(); // asking the clock costs more than the rest of this
    this.#current.add(value);
  }

  show(name: string): (MetricValue<string> & { metricName?: string })[] {
    this.#turnOver();
    const sorted = Float64Array.from([...this.#current.values(), ...this.#previous.values()]).sort();
    const quantiles = QUANTILES.map((quantile) => ({ labels: { ...this.#labels, quantile }, value: quantileOf(sorted, quantile) }));
    return [
      ...quantiles,
      { metricName: `${name}_sum`, labels: this.#labels, value: this.#sum },
      { metricName: `${name}_count`, labels: this.#labels, value: this.#count },
    ];
  }

  #turnOver(): void {
    const now = this.#clock.now();
    const halves = Math.floor((now - this.#currentSince) / (QUANTILE_WINDOW_S * 500));
    if (halves === 0) return;
    [this.#current, this.#previous] = [this.#previous, this.#current];
    this.#current.clear();
    if (halves > 1) this.#previous.clear();
    this.#currentSince = now;
  }
}
