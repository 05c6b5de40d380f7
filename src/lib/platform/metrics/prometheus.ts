import {
  Counter,
  Gauge,
  type MetricObjectWithValues,
  type MetricValue,
  Registry,
  Summary,
} from "prom-client";
import { assertNever } from "../../util/assert.ts";
import { CounterSeries, GaugeSeries, HistogramSeries, type MetricFamily } from "./metric-series.ts";

/**
 * Formats metrics as Prometheus text. The registry is built per scrape, so that recording a value
 * costs only an addition.
 */
export async function formatPrometheusText(
  families: Iterable<MetricFamily>,
): Promise<{ readonly contentType: string; readonly text: string }> {
  const registry = new Registry();
  for (const { kind, name, help, series: all } of families) {
    const series = all.filter(({ muted }) => !muted);
    if (series.length === 0) continue;
    const options = {
      name,
      help,
      labelNames: [...new Set(series.flatMap(({ labels }) => Object.keys(labels)))],
      registers: [registry],
    };
    switch (kind) {
      case "counter": {
        const counter = new Counter(options);
        for (const one of series)
          if (one instanceof CounterSeries) counter.inc(one.labels, one.total);
        break;
      }
      case "gauge": {
        const gauge = new Gauge(options);
        for (const one of series) if (one instanceof GaugeSeries) gauge.set(one.labels, one.value);
        break;
      }
      case "histogram":
        new PrecomputedSummary(options).values = series.flatMap((one) =>
          one instanceof HistogramSeries ? one.summary.toMetricValues(name) : [],
        );
        break;
      default:
        assertNever(kind);
    }
  }
  return { contentType: registry.contentType, text: await registry.metrics() };
}

/** A summary with precomputed quantiles. */
class PrecomputedSummary extends Summary<string> {
  values: MetricValue<string>[] = [];

  override async get(): Promise<MetricObjectWithValues<MetricValue<string>>> {
    return { ...(await super.get()), values: this.values };
  }
}
