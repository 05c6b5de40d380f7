export const METRIC_TEXT_CONTENT_TYPE = "text/plain; version=0.0.4; charset=utf-8";

export interface MetricSample {
  readonly labels?: Readonly<Record<string, string>>;
  /** A sample without a value is omitted. */
  readonly value: number | undefined;
}

/**
 * Formats values that were read elsewhere as one metric in Prometheus' text format. The metric is a
 * counter if its name ends with `_total`, and otherwise a gauge.
 *
 * `prom-client` formats only a registry's metrics, and asynchronously. Filling a registry for each
 * scrape would be no shorter.
 */
export function formatMetric(name: string, help: string, samples: readonly MetricSample[]): string {
  const lines = samples.flatMap(({ labels = {}, value }) => {
    if (value === undefined) return [];
    const pairs = Object.entries(labels).map(([key, text]) => `${key}="${escapeLabel(text)}"`);
    return `${name}${pairs.length === 0 ? "" : `{${pairs.join()}}`} ${value}\n`;
  });
  if (lines.length === 0) return "";
  const type = name.endsWith("_total") ? "counter" : "gauge";
  return `# HELP ${name} ${help}\n# TYPE ${name} ${type}\n${lines.join("")}`;
}

function escapeLabel(text: string): string {
  return text.replace(/[\\"]/g, "\\$&").replaceAll("\n", "\\n");
}
