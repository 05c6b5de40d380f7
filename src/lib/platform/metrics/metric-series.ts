import { assert } from "../../util/assert.ts";
import type {
  Clock,
  Counter,
  Gauge,
  Histogram,
  MetricLabels,
  MetricsSeries,
} from "../interfaces.ts";
import type { TelemetrySink } from "../telemetry/sink.ts";
import { SummarySeries } from "./summary.ts";

/** Count, sum, minimum, maximum and standard deviation of one interval, for the JSON metrics. */
class MetricAggregate {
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

/** Holds the external sink, if any, to which series forward their values. */
export interface TelemetrySinkHolder {
  sink: TelemetrySink | undefined;
}

export type MetricKind = "counter" | "gauge" | "histogram";
export type AnyMetricSeries = CounterSeries | GaugeSeries | HistogramSeries;

/** The series that share one Prometheus metric name. */
export interface MetricFamily {
  readonly kind: MetricKind;
  readonly name: string;
  readonly help: string;
  readonly series: AnyMetricSeries[];
}

export interface SeriesOptions {
  readonly clock: Clock;
  readonly name: string;
  readonly labels: MetricLabels;
  readonly sink: TelemetrySinkHolder;
}

abstract class Series {
  readonly name: string;
  readonly labels: MetricLabels;
  /** Whether a filter excludes this series. It then forwards nothing, and only a gauge records. */
  muted = false;
  protected readonly sinkHolder: TelemetrySinkHolder;

  constructor({ name, labels, sink }: SeriesOptions) {
    this.name = name;
    this.labels = labels;
    this.sinkHolder = sink;
  }
}

/** A series whose values are aggregated per interval. A gauge keeps its value instead. */
export abstract class AggregatedSeries extends Series {
  open = new MetricAggregate();
  closed = new MetricAggregate();

  rotateInterval(): void {
    this.closed = this.open;
    this.open = new MetricAggregate();
  }
}

/** One counter under one set of labels. */
export class CounterSeries extends AggregatedSeries implements Counter {
  /** Total since the process started. */
  total = 0;

  add(amount: number): void {
    assert(amount >= 0, "a counter increment must not be negative");
    if (this.muted) return;
    this.open.add(amount);
    this.total += amount;
    this.sinkHolder.sink?.counter(this, amount);
  }
}

/** One gauge under one set of labels. */
export class GaugeSeries extends Series implements Gauge {
  value = 0;

  /** Sets the value. Non-finite values are stored as 0, so that they do not reach dashboards. */
  set(value: number): void {
    this.value = Number.isFinite(value) ? value : 0;
    if (!this.muted) this.sinkHolder.sink?.gauge(this, this.value);
  }
}

/** One histogram under one set of labels. */
export class HistogramSeries extends AggregatedSeries implements Histogram {
  readonly summary: SummarySeries;

  constructor(options: SeriesOptions) {
    super(options);
    this.summary = new SummarySeries(options.labels, options.clock);
  }

  observe(value: number): void {
    if (this.muted || !Number.isFinite(value)) return;
    this.open.add(value);
    this.summary.observe(value);
    this.sinkHolder.sink?.sample(this, value);
  }
}
