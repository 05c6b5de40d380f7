import type { Clock, Counter } from "../../../lib/platform/index.ts";
import type { TrafficMetrics } from "./metrics.ts";
import type { RelayByteCounter } from "./relay.ts";

/**
 * Interval for flushing byte counts to the metrics. Updating them for every chunk would cost as
 * much as forwarding it.
 */
const TRAFFIC_METRICS_FLUSH_INTERVAL_MS = 100;

/**
 * Accumulates the byte counts of all connections to a port and flushes them to the metrics in
 * batches.
 */
export class BatchedByteCounter implements RelayByteCounter {
  readonly #clock: Clock;
  readonly #metrics: TrafficMetrics;
  #received = 0;
  #sent = 0;
  #armed = false;

  constructor(clock: Clock, metrics: TrafficMetrics) {
    this.#clock = clock;
    this.#metrics = metrics;
  }

  received(bytes: number): void {
    this.#received += bytes;
    if (!this.#armed) this.#arm();
  }

  sent(bytes: number): void {
    this.#sent += bytes;
    if (!this.#armed) this.#arm();
  }

  #arm(): void {
    this.#armed = true;
    this.#clock.after(TRAFFIC_METRICS_FLUSH_INTERVAL_MS, () => {
      this.#armed = false;
      addIfPositive(this.#metrics.received, this.#received);
      addIfPositive(this.#metrics.sent, this.#sent);
      this.#received = 0;
      this.#sent = 0;
    });
  }
}

function addIfPositive(counter: Counter, bytes: number): void {
  if (bytes > 0) counter.add(bytes);
}
