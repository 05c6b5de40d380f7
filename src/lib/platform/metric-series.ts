import { assert } from "../util/assert.ts";
import { Aggregate } from "./aggregate.ts";
import type { Counter, Gauge, Histogram, MetricLabels } from "./ports.ts";
import type { SummarySeries } from "./summary.ts";
import type { TelemetrySink } from "./telemetry/sink.ts";

/** Where series tell what they count, besides keeping it: programs elsewhere. Most of the time there is none. */
export interface SampleSink {
  sink: TelemetrySink | undefined;
}

export type MetricKind = "counter" | "gauge" | "histogram";
export type Series = CounterSeries | GaugeSeries | HistogramSeries;

/** The series that Prometheus knows under one name. */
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
  open = new Aggregate();
  closed = new Aggregate();
  /** Left out by a filter: neither kept nor told. */
  muted = false;
  /** Since the start. */
  total = 0;
  readonly #outlet: SampleSink;

  constructor(name: string, { labels, outlet }: { readonly labels: MetricLabels; readonly outlet: SampleSink }) {
    this.name = name;
    this.labels = labels;
    this.#outlet = outlet;
  }

  add(amount: number): void {
    assert(amount >= 0, "a counter only grows");
    if (this.muted) return;
    this.open.add(amount);
    this.total += amount;
    this.#outlet.sink?.counter(this, amount);
  }

  turnOver(): void {
    this.closed = this.open;
    this.open = new Aggregate();
  }
}

/** One gauge under one set of labels. */
export class GaugeSeries implements Gauge {
  readonly name: string;
  readonly labels: MetricLabels;
  value = 0;
  /** Left out by a filter: kept, and not told. */
  muted = false;
  readonly #outlet: SampleSink;

  constructor(name: string, { labels, outlet }: { readonly labels: MetricLabels; readonly outlet: SampleSink }) {
    this.name = name;
    this.labels = labels;
    this.#outlet = outlet;
  }

  /** NaN, which would reach dashboards, counts as 0. */
  set(value: number): void {
    this.value = Number.isFinite(value) ? value : 0;
    if (!this.muted) this.#outlet.sink?.gauge(this, this.value);
  }

  turnOver(): void {
    // a gauge keeps its value
  }
}

/** One histogram under one set of labels. */
export class HistogramSeries implements Histogram {
  readonly name: string;
  readonly labels: MetricLabels;
  open = new Aggregate();
  closed = new Aggregate();
  /** Left out by a filter: neither kept nor told. */
  muted = false;
  readonly summary: SummarySeries;
  readonly #outlet: SampleSink;

  constructor(name: string, { labels, summary, outlet }: { readonly labels: MetricLabels; readonly summary: SummarySeries; readonly outlet: SampleSink }) {
    this.name = name;
    this.labels = labels;
    this.#outlet = outlet;
    this.summary = summary;
  }

  observe(value: number): void {
    if (this.muted || !Number.isFinite(value)) return;
    this.open.add(value);
    this.summary.observe(value);
    this.#outlet.sink?.sample(this, value);
  }

  turnOver(): void {
    this.closed = this.open;
    this.open = new Aggregate();
  }
}
