import type { TelemetrySeries } from "./sink.ts";

/** The line format that a receiver expects. */
export interface StatsdLineFormat {
  /** Prefix of all metric names. */
  readonly prefix: string;
  /**
   * The host name to insert after the prefix of gauge names, or `undefined` if
   * `telemetry.disable_hostname` is set.
   */
  readonly hostName: string | undefined;
  /**
   * How labels are sent: `parts` appends their values to the metric name, and `tags` sends them as
   * DogStatsD tags.
   */
  readonly labels: "parts" | "tags";
  /** `name:value` tags added to every line. Only used with the `tags` format. */
  readonly tags: readonly string[];
}

export type StatsdMetricType = "c" | "g" | "ms";

/**
 * Formats StatsD lines such as `consul.rpc.request:1.000000|c`. See docs/metric_types.md in
 * https://github.com/statsd/statsd.
 */
export class StatsdLineFormatter {
  readonly #style: StatsdLineFormat;
  /** Caches the prefix and suffix of each series' StatsD line. */
  readonly #frames = new WeakMap<
    TelemetrySeries,
    { readonly plain: string; readonly gauge: string; readonly after: string }
  >();

  constructor(style: StatsdLineFormat) {
    this.#style = style;
  }

  /** Formats one line, without a newline. */
  line(series: TelemetrySeries, kind: StatsdMetricType, value: number): string {
    const frame = this.#getFrame(series);
    return `${kind === "g" ? frame.gauge : frame.plain}:${this.#value(kind, value)}|${kind}${frame.after}`;
  }

  /** Formats a value. DogStatsD expects counters as integers. */
  #value(kind: StatsdMetricType, value: number): string {
    return this.#style.labels === "tags" && kind === "c" && Number.isInteger(value)
      ? String(value)
      : value.toFixed(6);
  }

  #getFrame(series: TelemetrySeries): {
    readonly plain: string;
    readonly gauge: string;
    readonly after: string;
  } {
    const known = this.#frames.get(series);
    if (known !== undefined) return known;
    const { prefix, hostName, labels, tags } = this.#style;
    const values = Object.entries(series.labels);
    const end = labels === "parts" ? values.map(([, value]) => `.${value}`).join("") : "";
    const all = [...tags, ...values.map(([name, value]) => `${name}:${value}`)];
    const frame = {
      plain: sanitizeName(`${prefix}.${series.name}${end}`),
      // Omit the host name for DogStatsD, which adds its own host tag. Including the host name
      // would create a separate metric for each host.
      gauge: sanitizeName(
        hostName === undefined || labels === "tags"
          ? `${prefix}.${series.name}${end}`
          : `${prefix}.${hostName}.${series.name}${end}`,
      ),
      after:
        labels === "tags" && all.length > 0
          ? `|#${all.map((tag) => tag.replaceAll(/[,|\n]/g, "_")).join(",")}`
          : "",
    };
    this.#frames.set(series, frame);
    return frame;
  }
}

/** Replaces characters that are delimiters in the line protocol. */
function sanitizeName(name: string): string {
  return name.replaceAll(/[\s:|@#]/g, "_");
}
