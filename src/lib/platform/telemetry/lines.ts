import type { TelemetrySeries } from "./sink.ts";

/** The line format that a receiver expects. */
export interface LineStyle {
  /** Prefix of all metric names. */
  readonly prefix: string;
  /** Inserted after the prefix in gauge names, or `undefined` for `telemetry.disable_hostname`. */
  readonly hostName: string | undefined;
  /** `parts` appends label values to the name; `tags` sends labels as DogStatsD tags. */
  readonly labels: "parts" | "tags";
  /** `name:value` tags added to every line. Only used with the `tags` format. */
  readonly tags: readonly string[];
}

export type LineKind = "c" | "g" | "ms";

/**
 * Formats StatsD lines such as `consul.rpc.request:1.000000|c`. See docs/metric_types.md in
 * https://github.com/statsd/statsd.
 */
export class LineFormatter {
  readonly #style: LineStyle;
  /** Caches the text before and after the value of each series. */
  readonly #frames = new WeakMap<
    TelemetrySeries,
    { readonly plain: string; readonly gauge: string; readonly after: string }
  >();

  constructor(style: LineStyle) {
    this.#style = style;
  }

  /** Formats one line, without a newline. */
  line(series: TelemetrySeries, kind: LineKind, value: number): string {
    const frame = this.#getFrame(series);
    return `${kind === "g" ? frame.gauge : frame.plain}:${this.#value(kind, value)}|${kind}${frame.after}`;
  }

  /** Formats a value. DogStatsD expects counters as integers. */
  #value(kind: LineKind, value: number): string {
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
