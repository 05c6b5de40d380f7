import type { MetricsReport, MetricsSeries, MetricsView } from "./ports.ts";

/** Writes the latest metrics, a text of whole lines, whenever this process gets SIGUSR1. Consul docs, telemetry. */
export function dumpMetricsOnSignal(view: MetricsView, write: (text: string) => void): Disposable {
  const dump = (): void => write(formatMetrics(view.report()));
  process.on("SIGUSR1", dump);
  return { [Symbol.dispose]: () => void process.off("SIGUSR1", dump) };
}

/** A line for each gauge (`G`), and for each counter (`C`) and sample (`S`) that saw anything in the interval, laid out as Consul's. */
export function formatMetrics({ Timestamp, Gauges, Counters, Samples }: MetricsReport): string {
  const lines = Gauges.map((gauge) => `[G] '${nameOf(gauge)}': ${gauge.Value.toFixed(3)}`);
  const seen = (kind: string, all: readonly MetricsSeries[]): void => {
    for (const series of all) if (series.Count > 0) lines.push(`[${kind}] '${nameOf(series)}': ${formatSeries(series)}`);
  };
  seen("C", Counters);
  seen("S", Samples);
  return lines.map((line) => `[${Timestamp}]${line}\n`).join("");
}

function nameOf({ Name, Labels }: Pick<MetricsSeries, "Name" | "Labels">): string {
  return [Name, ...Object.values(Labels)].join(".").replaceAll(" ", "_");
}

function formatSeries({ Count, Min, Mean, Max, Stddev, Sum }: MetricsSeries): string {
  const spread = Stddev === 0 ? "" : ` Min: ${Min.toFixed(3)} Mean: ${Mean.toFixed(3)} Max: ${Max.toFixed(3)} Stddev: ${Stddev.toFixed(3)}`;
  return `Count: ${Count}${spread} Sum: ${Sum.toFixed(3)}`;
}
