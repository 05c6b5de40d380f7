import type { Clock, Logger, MetricLabels, Network } from "../interfaces.ts";

export interface MetricSenderDeps {
  readonly network: Network;
  readonly clock: Clock;
  readonly logger: Logger;
}

/** A transport to one metrics receiver. */
export interface MetricLineSender extends AsyncDisposable {
  /** Whether the transport can send. Until then, metrics are buffered up to a limit. */
  readonly ready: boolean;
  /** Why the last attempt to connect or to send has failed, if it has. */
  readonly failure: string | undefined;
  /** Sends lines without blocking. Returns false if they were dropped. */
  send(lines: readonly string[]): boolean;
}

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
