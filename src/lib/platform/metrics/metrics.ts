import { assert } from "../../util/assert.ts";
import { Listeners } from "../../util/listeners.ts";
import { compareStrings } from "../../util/sort-steps.ts";
import type {
  Clock,
  Counter,
  Gauge,
  GaugeCollector,
  GaugeReading,
  Histogram,
  MetricLabels,
  Metrics,
  MetricsReader,
  MetricsReport,
} from "../interfaces.ts";
import { METRICS_INTERVAL_MS } from "../limits.ts";
import type { TelemetrySink } from "../telemetry/sink.ts";
import { formatGoTime } from "../time/go-time.ts";
import { MetricFilter } from "./metric-filter.ts";
import {
  AggregatedSeries,
  type AnyMetricSeries,
  CounterSeries,
  GaugeSeries,
  HistogramSeries,
  type MetricFamily,
  type MetricKind,
  type SeriesOptions,
  type TelemetrySinkHolder,
} from "./metric-series.ts";

export interface MetricsOptions {
  readonly clock: Clock;
  readonly prefix: string;
  readonly hostName: string | undefined;
}

/**
 * The metrics registry. Exposes the same data as Consul's JSON (`consul.raft.apply`, last ten
 * seconds) and as Prometheus text (`consul_raft_apply`, since startup).
 */
export class MetricsRegistry implements Metrics, MetricsReader {
  readonly #options: MetricsOptions;
  readonly #families = new Map<string, MetricFamily>();
  readonly #series = new Map<string, AnyMetricSeries>();
  readonly #beforeReading = new Listeners<void>();
  readonly #collectors = new Set<GaugeCollector>();
  readonly #sinkHolder: TelemetrySinkHolder = { sink: undefined };
  #filter = new MetricFilter({ passByDefault: true, rules: [] });
  #interval: number;
  #reportedInterval: number;

  constructor(options: MetricsOptions) {
    this.#options = options;
    this.#interval = this.#intervalNow();
    this.#reportedInterval = this.#interval;
  }

  counter(name: string, help: string, labels: MetricLabels = {}): Counter {
    return this.#declare("counter", { name, help, labels }, CounterSeries);
  }

  gauge(name: string, help: string, labels: MetricLabels = {}): Gauge {
    return this.#declare("gauge", { name, help, labels }, GaugeSeries);
  }

  histogram(name: string, help: string, labels: MetricLabels = {}): Histogram {
    return this.#declare("histogram", { name, help, labels }, HistogramSeries);
  }

  /**
   * Registers a callback that runs before metrics are read, for gauges that are cheaper to compute
   * on demand.
   */
  beforeReading(refresh: () => void): Disposable {
    return this.#beforeReading.add(refresh);
  }

  collect(list: GaugeCollector): Disposable {
    this.#collectors.add(list);
    return { [Symbol.dispose]: () => void this.#collectors.delete(list) };
  }

  /** Forwards all future values to an external sink. */
  setSink(sink: TelemetrySink): void {
    this.#sinkHolder.sink = sink;
  }

  /**
   * Updates the gauges that are normally computed when metrics are read. Push-based sinks must call
   * this explicitly, because they never trigger a read.
   */
  refresh(): void {
    this.#beforeReading.emit();
  }

  /** Replaces the filter and applies it to the existing series. */
  filter(filter: MetricFilter): void {
    this.#filter = filter;
    for (const series of this.#series.values()) series.muted = !this.#passes(series);
  }

  /**
   * Reports whether the filter allows a metric. A gauge's name is matched both with and without the
   * host name.
   */
  #passes(series: AnyMetricSeries): boolean {
    const { prefix, hostName } = this.#options;
    const names = [`${prefix}.${series.name}`];
    if (hostName !== undefined && series instanceof GaugeSeries)
      names.push(`${prefix}.${hostName}.${series.name}`);
    return this.#filter.passes(names);
  }

  #promName(name: string): string {
    return `${this.#options.prefix}_${name}`.replaceAll(/[^a-zA-Z0-9_]/g, "_");
  }

  /**
   * Starts a new interval if the wall clock has passed the current one. Call this about once per
   * second.
   */
  rotateInterval(): void {
    const interval = this.#intervalNow();
    if (interval === this.#interval) return;
    for (const series of this.#series.values())
      if (series instanceof AggregatedSeries) series.rotateInterval();
    this.#reportedInterval = this.#interval;
    this.#interval = interval;
  }

  report(isVisible: (labels: MetricLabels) => boolean = () => true): MetricsReport {
    this.refresh();
    const { prefix, hostName } = this.#options;
    const all = [...this.#series.values()]
      .filter(({ muted, labels }) => !muted && isVisible(labels))
      .sort((a, b) => compareStrings(a.name, b.name));
    const closed = this.#reportedInterval !== this.#interval;
    const gaugePrefix = hostName === undefined ? prefix : `${prefix}.${hostName}`;
    const show = (series: CounterSeries | HistogramSeries) =>
      (closed ? series.closed : series.open).toSeries(
        `${prefix}.${series.name}`,
        series.labels,
        METRICS_INTERVAL_MS,
      );
    return {
      Timestamp: formatGoTime(this.#reportedInterval * METRICS_INTERVAL_MS),
      Gauges: all
        .filter((series) => series instanceof GaugeSeries)
        .map((series) => ({
          Name: `${gaugePrefix}.${series.name}`,
          Value: series.value,
          Labels: series.labels,
        })),
      Points: [],
      Counters: all.filter((series) => series instanceof CounterSeries).map(show),
      Samples: all.filter((series) => series instanceof HistogramSeries).map(show),
    };
  }

  async prometheus(
    isVisible: (labels: MetricLabels) => boolean = () => true,
  ): Promise<{ readonly contentType: string; readonly text: string }> {
    // Load the library only on the first scrape.
    const { formatPrometheusText: prometheusText } = await import("./prometheus.ts");
    const collected = await this.#collectFamilies();
    this.refresh();
    return prometheusText(
      [...this.#families.values(), ...collected].map((family) => ({
        ...family,
        series: family.series.filter(({ labels }) => isVisible(labels)),
      })),
    );
  }

  /** Registers the collected gauges in a registry that lasts for one scrape. */
  async #collectFamilies(): Promise<Iterable<MetricFamily>> {
    const scrape = new MetricsRegistry(this.#options);
    scrape.filter(this.#filter);
    for (const list of this.#collectors)
      for (const { name, help, labels, value } of await list())
        scrape.gauge(name, help, labels).set(value);
    return scrape.#families.values();
  }

  /** Returns the series with this name and labels, creating it if necessary. */
  #declare<T extends AnyMetricSeries>(
    kind: MetricKind,
    { name, help, labels }: Omit<GaugeReading, "value">,
    SeriesClass: new (options: SeriesOptions) => T,
  ): T {
    const key = `${kind} ${name} ${JSON.stringify(labels)}`;
    const known = this.#series.get(key);
    // the cast is safe because the key includes the metric kind
    if (known !== undefined) return known as T;
    const { clock } = this.#options;
    const series = new SeriesClass({ name, labels, clock, sink: this.#sinkHolder });
    series.muted = !this.#passes(series);
    const promName = this.#promName(name);
    const family = this.#families.get(promName) ?? { kind, name: promName, help, series: [] };
    assert(family.kind === kind, `${name} is already registered as a different kind of metric`);
    family.series.push(series);
    this.#families.set(promName, family);
    this.#series.set(key, series);
    return series;
  }

  #intervalNow(): number {
    return Math.floor(this.#options.clock.wall() / METRICS_INTERVAL_MS);
  }
}
