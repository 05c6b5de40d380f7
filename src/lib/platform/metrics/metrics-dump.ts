import type { MetricsReader, MetricsReport, MetricsSeries } from "../interfaces.ts";

/** Writes the latest metrics as text on every SIGUSR1, as Consul does. */
export function dumpMetricsOnSignal(
  view: MetricsReader,
  write: (text: string) => void,
): Disposable {
  const dump = (): void => write(formatMetrics(view.report()));
  process.on("SIGUSR1", dump);
  return { [Symbol.dispose]: () => void process.off("SIGUSR1", dump) };
}

/**
 * Formats metrics in Consul's layout: one line per gauge (`G`), and one per counter (`C`) or sample
 * (`S`) that has values in the interval.
 */
function formatMetrics({ Timestamp, Gauges, Counters, Samples }: MetricsReport): string {
  const lines = Gauges.map((gauge) => `[G] '${formatName(gauge)}': ${gauge.Value.toFixed(3)}`);
  const addActiveSeries = (kind: string, all: readonly MetricsSeries[]): void => {
    for (const series of all)
      if (series.Count > 0)
        lines.push(`[${kind}] '${formatName(series)}': ${formatSeries(series)}`);
  };
  addActiveSeries("C", Counters);
  addActiveSeries("S", Samples);
  return lines.map((line) => `[${Timestamp}]${line}\n`).join("");
}

function formatName({ Name, Labels }: Pick<MetricsSeries, "Name" | "Labels">): string {
  return [Name, ...Object.values(Labels)].join(".").replaceAll(" ", "_");
}

function formatSeries({ Count, Min, Mean, Max, Stddev, Sum }: MetricsSeries): string {
  const spread =
    Stddev === 0
      ? ""
      : ` Min: ${Min.toFixed(3)} Mean: ${Mean.toFixed(3)} Max: ${Max.toFixed(3)} Stddev: ${Stddev.toFixed(3)}`;
  return `Count: ${Count}${spread} Sum: ${Sum.toFixed(3)}`;
}
