import { Counter, Gauge, type MetricObjectWithValues, type MetricValue, Registry, Summary } from "prom-client";
import { unreachable } from "../util/assert.ts";
import { CounterSeries, GaugeSeries, HistogramSeries, type MetricFamily } from "./metric-series.ts";

/** Metrics in Prometheus' text format. The registry is built for each scrape, so that counting costs no more than an addition. */
export async function prometheusText(families: Iterable<MetricFamily>): Promise<{ readonly contentType: string; readonly text: string }> {
  const registry = new Registry();
  for (const { kind, name, help, series: all } of families) {
    const series = all.filter(({ muted }) => !muted);
    if (series.length === 0) continue;
    const options = { name, help, labelNames: [...new Set(series.flatMap(({ labels }) => Object.keys(labels)))], registers: [registry] };
    switch (kind) {
      case "counter": {
        const counter = new Counter(options);
        for (const one of series) if (one instanceof CounterSeries) counter.inc(one.labels, one.total);
        break;
      }
      case "gauge": {
        const gauge = new Gauge(options);
        for (const one of series) if (one instanceof GaugeSeries) gauge.set(one.labels, one.value);
        break;
      }
      case "histogram":
        new GivenSummary(options).values = series.flatMap((one) => (one instanceof HistogramSeries ? one.summary.show(name) : []));
        break;
      default:
        unreachable(kind);
    }
  }
  return { contentType: registry.contentType, text: await registry.metrics() };
}

/** A summary whose quantiles were computed elsewhere. */
class GivenSummary extends Summary<string> {
  values: MetricValue<string>[] = [];

  override async get(): Promise<MetricObjectWithValues<MetricValue<string>>> {
    return { ...(await super.get()), values: this.values };
  }
}
