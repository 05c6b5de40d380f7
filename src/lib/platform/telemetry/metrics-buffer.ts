import { TELEMETRY_SAMPLES_MAX, TELEMETRY_SERIES_MAX } from "../limits.ts";
import type { LineFormatter } from "./lines.ts";
import type { TelemetrySeries, TelemetrySink } from "./sink.ts";

/**
 * Buffers metrics between flushes. Counters are summed, gauges keep their last value, and samples
 * are stored individually, as receivers expect. Values beyond the limits are dropped and counted.
 */
export class MetricsBuffer implements TelemetrySink {
  readonly #lines: LineFormatter;
  readonly #counters = new Map<TelemetrySeries, number>();
  readonly #gauges = new Map<TelemetrySeries, number>();
  #samples: [TelemetrySeries, number][] = [];
  #dropped = 0;

  constructor(lines: LineFormatter) {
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
