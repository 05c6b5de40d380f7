import { type Metric, type MetricValue, Registry } from "prom-client";
import {
  type AnyMetricSeries,
  CounterSeries,
  GaugeSeries,
  type MetricFamily,
} from "./metric-series.ts";

/**
 * Formats metrics as Prometheus text. The registry is built per scrape, so that recording a value
 * costs only an addition. A histogram becomes a summary, as in Consul.
 */
export async function formatPrometheusText(
  families: Iterable<MetricFamily>,
): Promise<{ readonly contentType: string; readonly text: string }> {
  const registry = new Registry();
  for (const { kind, name, help, series } of families) {
    const values = series.flatMap((one) => (one.muted ? [] : readValues(name, one)));
    if (values.length === 0) continue;
    const metric = { name, help, type: kind === "histogram" ? "summary" : kind, values };
    // A registry needs only a name and `get`. The library's classes cost two thirds more per scrape.
    registry.registerMetric({ name, get: () => metric } as unknown as Metric);
  }
  return { contentType: registry.contentType, text: await registry.metrics() };
}

function readValues(name: string, series: AnyMetricSeries): MetricValue<string>[] {
  if (series instanceof CounterSeries) return [{ labels: series.labels, value: series.total }];
  if (series instanceof GaugeSeries) return [{ labels: series.labels, value: series.value }];
  return series.summary.toMetricValues(name);
}
