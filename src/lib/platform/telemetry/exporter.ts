import { memoizeByObject } from "../../util/memoize.ts";
import type { Clock, Counter, Metrics } from "../interfaces.ts";
import { METRICS_INTERVAL_MS, TELEMETRY_SAMPLES_MAX } from "../limits.ts";
import type { Job, JobSupervisor } from "../time/jobs.ts";
import type { MetricLineSender, MetricSenderDeps, TelemetrySeries, TelemetrySink } from "./sink.ts";
import { StatsdSender } from "./statsd.ts";
import { StatsiteSender } from "./statsite.ts";
import { UnixSocketMetricSender } from "./unix-sender.ts";

/** How often metrics are flushed to external sinks. Same as Consul. */
const TELEMETRY_FLUSH_INTERVAL_MS = 100;
/**
 * Maximum number of series of each metric type per flush. The limit is about ten times the number
 * of series that an agent normally has.
 */
const TELEMETRY_SERIES_MAX = 10_000;

/**
 * Buffers metrics between flushes. Counters are summed, gauges keep their last value, and samples
 * are stored individually, as receivers expect. Values beyond the limits are dropped and counted.
 */
class MetricsBuffer implements TelemetrySink {
  readonly #lines: StatsdLineFormatter;
  readonly #counters = new Map<TelemetrySeries, number>();
  readonly #gauges = new Map<TelemetrySeries, number>();
  #samples: [TelemetrySeries, number][] = [];
  #dropped = 0;

  constructor(lines: StatsdLineFormatter) {
    this.#lines = lines;
  }

  counter(series: TelemetrySeries, amount: number): void {
    const before = this.#counters.get(series);
    if (before === undefined && this.#counters.size >= TELEMETRY_SERIES_MAX) this.#dropped++;
    else this.#counters.set(series, (before ?? 0) + amount);
  }

  gauge(series: TelemetrySeries, value: number): void {
    if (!this.#gauges.has(series) && this.#gauges.size >= TELEMETRY_SERIES_MAX) this.#dropped++;
    else this.#gauges.set(series, value);
  }

  sample(series: TelemetrySeries, value: number): void {
    if (this.#samples.length >= TELEMETRY_SAMPLES_MAX) this.#dropped++;
    else this.#samples.push([series, value]);
  }

  /** Returns the number of values dropped since the last call. */
  takeDropped(): number {
    const dropped = this.#dropped;
    this.#dropped = 0;
    return dropped;
  }

  /** Empties the buffer and returns its content as lines without newlines. */
  take(): readonly string[] {
    const lines = [
      ...[...this.#counters].map(([series, sum]) => this.#lines.line(series, "c", sum)),
      ...[...this.#gauges].map(([series, value]) => this.#lines.line(series, "g", value)),
      ...this.#samples.map(([series, value]) => this.#lines.line(series, "ms", value)),
    ];
    this.#counters.clear();
    this.#gauges.clear();
    this.#samples = [];
    return lines;
  }
}

/** Addresses of the metrics receivers. An empty address disables that receiver. */
export interface TelemetryTargets {
  readonly statsdAddress: string;
  readonly dogstatsdAddress: string;
  readonly dogstatsdTags: readonly string[];
  readonly statsiteAddress: string;
}

export interface TelemetryExporterOptions extends MetricSenderDeps {
  readonly targets: TelemetryTargets;
  readonly style: Pick<StatsdLineFormat, "prefix" | "hostName">;
  readonly metrics: Metrics & { refresh(): void };
  readonly jobs: JobSupervisor;
}

interface Target {
  readonly buffer: MetricsBuffer;
  readonly sender: MetricLineSender;
  readonly job: Job;
}

/** Flushes buffered metrics to external receivers ten times per second. Never blocks the caller. */
export class TelemetryExporter implements TelemetrySink, AsyncDisposable {
  readonly #targets: readonly Target[];
  readonly #clock: Clock;
  readonly #metrics: TelemetryExporterOptions["metrics"];
  readonly #dropped: Counter;
  #timer: Disposable;
  #refreshedAt: number;

  constructor(options: TelemetryExporterOptions) {
    const { targets, style, network, clock, logger, metrics, jobs } = options;
    const deps = { network, clock, logger };
    const plain = { ...style, labels: "parts" as const, tags: [] };
    const tagged = { ...style, labels: "tags" as const, tags: targets.dogstatsdTags };
    const found: Target[] = [];
    const add = (kind: string, lineStyle: StatsdLineFormat, sender: MetricLineSender): void => {
      const job = jobs.add({ name: `${kind} export`, isPassive: true });
      found.push({ buffer: new MetricsBuffer(new StatsdLineFormatter(lineStyle)), sender, job });
    };
    if (targets.statsiteAddress !== "")
      add("statsite", plain, new StatsiteSender(withDefaultPort(targets.statsiteAddress), deps));
    const datagrams = (address: string): MetricLineSender => {
      const path = /^unix(?:gram)?:\/\/(.+)$/.exec(address)?.[1];
      return path === undefined
        ? new StatsdSender(withDefaultPort(address), deps)
        : new UnixSocketMetricSender(path, logger);
    };
    if (targets.statsdAddress !== "") add("StatsD", plain, datagrams(targets.statsdAddress));
    if (targets.dogstatsdAddress !== "")
      add("DogStatsD", tagged, datagrams(targets.dogstatsdAddress));
    this.#targets = found;
    this.#clock = clock;
    this.#metrics = metrics;
    this.#dropped = metrics.counter(
      "telemetry.dropped",
      "Metric lines dropped because the buffer was full or the receiver was unavailable",
    );
    this.#refreshedAt = clock.now();
    this.#timer = clock.after(TELEMETRY_FLUSH_INTERVAL_MS, () => this.#flush());
  }

  counter(series: TelemetrySeries, amount: number): void {
    for (const { buffer } of this.#targets) buffer.counter(series, amount);
  }

  gauge(series: TelemetrySeries, value: number): void {
    for (const { buffer } of this.#targets) buffer.gauge(series, value);
  }

  sample(series: TelemetrySeries, value: number): void {
    for (const { buffer } of this.#targets) buffer.sample(series, value);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#timer[Symbol.dispose]();
    this.#send();
    for (const { job } of this.#targets) job[Symbol.dispose]();
    await Promise.all(this.#targets.map(({ sender }) => sender[Symbol.asyncDispose]()));
  }

  #flush(): void {
    const now = this.#clock.now();
    if (now - this.#refreshedAt >= METRICS_INTERVAL_MS) {
      this.#refreshedAt = now;
      this.#metrics.refresh();
    }
    this.#send();
    this.#timer = this.#clock.after(TELEMETRY_FLUSH_INTERVAL_MS, () => this.#flush());
  }

  #send(): void {
    let dropped = 0;
    for (const { buffer, sender, job } of this.#targets) {
      if (sender.failure === undefined) job.recordSuccess();
      else job.recordFailure(sender.failure);
      dropped += buffer.takeDropped();
      if (!sender.ready) continue;
      const lines = buffer.take();
      if (lines.length > 0 && !sender.send(lines)) dropped += lines.length;
    }
    if (dropped > 0) this.#dropped.add(dropped);
  }
}

/** Appends the default StatsD port if the address has none, as Consul does. */
function withDefaultPort(address: string): string {
  const plain = address.replace(/^udp:\/\//, "");
  return /:\d+$/.test(plain) ? plain : `${plain}:8125`;
}

/** The line format that a receiver expects. */
interface StatsdLineFormat {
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

type StatsdMetricType = "c" | "g" | "ms";

/**
 * Formats StatsD lines such as `consul.rpc.request:1.000000|c`. See docs/metric_types.md in
 * https://github.com/statsd/statsd.
 */
class StatsdLineFormatter {
  readonly #style: StatsdLineFormat;
  /** Caches the prefix and suffix of each series' StatsD line. */
  readonly #getFrame = memoizeByObject((series: TelemetrySeries) => this.#buildFrame(series));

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

  #buildFrame(series: TelemetrySeries): Record<"plain" | "gauge" | "after", string> {
    const { prefix, hostName, labels, tags } = this.#style;
    const values = Object.entries(series.labels);
    const end = labels === "parts" ? values.map(([, value]) => `.${value}`).join("") : "";
    const all = [...tags, ...values.map(([name, value]) => `${name}:${value}`)];
    return {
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
  }
}

/** Replaces characters that are delimiters in the line protocol. */
function sanitizeName(name: string): string {
  return name.replaceAll(/[\s:|@#]/g, "_");
}
