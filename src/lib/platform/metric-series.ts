import { assert } from "../util/assert.ts";
import { MetricAggregate } from "./aggregate.ts";
import type { Counter, Gauge, Histogram, MetricLabels } from "./interfaces.ts";
import type { SummarySeries } from "./summary.ts";
import type { TelemetrySink } from "./telemetry/sink.ts";

/** Holds the external sink, if any, to which series forward their values. */
export interface SampleSink {
  sink: TelemetrySink | undefined;
}

export type MetricKind = "counter" | "gauge" | "histogram";
export type Series = CounterSeries | GaugeSeries | HistogramSeries;

/** The series that share one Prometheus metric name. */
export interface MetricFamily {
  readonly kind: MetricKind;
  readonly name: string;
  readonly help: string;
  readonly series: Series[];
}

/** One counter under one set of labels. */
export class CounterSeries implements Counter {
  readonly name: string;
  readonly labels: MetricLabels;
  open = new MetricAggregate();
  closed = new MetricAggregate();
  /** Whether a filter excludes this series. Values are then neither recorded nor forwarded. */
  muted = false;
  /** Total since the process started. */
  total = 0;
  readonly #sinkHolder: SampleSink;

  constructor(
    name: string,
    { labels, sink }: { readonly labels: MetricLabels; readonly sink: SampleSink },
  ) {
    this.name = name;
    this.labels = labels;
    this.#sinkHolder = sink;
  }

  add(amount: number): void {
    assert(amount >= 0, "a counter increment must not be negative");
    if (this.muted) return;
    this.open.add(amount);
    this.total += amount;
    this.#sinkHolder.sink?.counter(this, amount);
  }

  rotateInterval(): void {
    this.closed = this.open;
    this.open = new MetricAggregate();
  }
}

/** One gauge under one set of labels. */
export class GaugeSeries implements Gauge {
  readonly name: string;
  readonly labels: MetricLabels;
  value = 0;
  /** Whether a filter excludes this series. The value is then recorded but not forwarded. */
  muted = false;
  readonly #sinkHolder: SampleSink;

  constructor(
    name: string,
    { labels, sink }: { readonly labels: MetricLabels; readonly sink: SampleSink },
  ) {
    this.name = name;
    this.labels = labels;
    this.#sinkHolder = sink;
  }

  /** Sets the value. Non-finite values are stored as 0, so that they do not reach dashboards. */
  set(value: number): void {
    this.value = Number.isFinite(value) ? value : 0;
    if (!this.muted) this.#sinkHolder.sink?.gauge(this, this.value);
  }

  rotateInterval(): void {
    // A gauge keeps its value across intervals.
  }
}

/** One histogram under one set of labels. */
export class HistogramSeries implements Histogram {
  readonly name: string;
  readonly labels: MetricLabels;
  open = new MetricAggregate();
  closed = new MetricAggregate();
  /** Whether a filter excludes this series. Values are then neither recorded nor forwarded. */
  muted = false;
  readonly summary: SummarySeries;
  readonly #sinkHolder: SampleSink;

  constructor(
    name: string,
    {
      labels,
      summary,
      sink,
    }: {
      readonly labels: MetricLabels;
      readonly summary: SummarySeries;
      readonly sink: SampleSink;
    },
  ) {
    this.name = name;
    this.labels = labels;
    this.#sinkHolder = sink;
    this.summary = summary;
  }

  observe(value: number): void {
    if (this.muted || !Number.isFinite(value)) return;
    this.open.add(value);
    this.summary.observe(value);
    this.#sinkHolder.sink?.sample(this, value);
  }

  rotateInterval(): void {
    this.closed = this.open;
    this.open = new MetricAggregate();
  }
}
