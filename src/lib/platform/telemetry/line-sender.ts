/** A transport to one metrics receiver. */
export interface MetricLineSender extends AsyncDisposable {
  /** Whether the transport can send. Until then, metrics are buffered up to a limit. */
  readonly ready: boolean;
  /** Sends lines without blocking. Returns false if they were dropped. */
  send(lines: readonly string[]): boolean;
}
