import type { MetricLabels } from "../interfaces.ts";

/**
 * Identifies a series by its unprefixed name and labels. The same series always uses the same
 * object.
 */
export interface TelemetrySeries {
  readonly name: string;
  readonly labels: MetricLabels;
}

/**
 * Receives every recorded value synchronously. Implementations must not throw or block, and must
 * bound their memory.
 */
export interface TelemetrySink {
  counter(series: TelemetrySeries, amount: number): void;
  gauge(series: TelemetrySeries, value: number): void;
  sample(series: TelemetrySeries, value: number): void;
}
