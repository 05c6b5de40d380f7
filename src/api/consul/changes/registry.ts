import type { Counter, Gauge, Metrics } from "../../../lib/platform/index.ts";
import { memoizeByObject } from "../../../lib/util/memoize.ts";

/** The metrics of an agent's change streams. */
export class StreamRegistry {
  readonly resets: Counter;
  readonly failures: Counter;
  readonly #gauge: Gauge;
  readonly #open = new Set<object>();

  constructor(metrics: Metrics) {
    this.resets = metrics.counter(
      "changes.resets",
      "Listings that change streams began, at their start or after a gap",
    );
    this.failures = metrics.counter("changes.failures", "Change streams that ended with an error");
    this.#gauge = metrics.gauge("changes.streams", "Open change streams");
  }

  recordOpened(stream: object): void {
    this.#gauge.set(this.#open.add(stream).size);
  }

  recordClosed(stream: object): void {
    this.#open.delete(stream);
    this.#gauge.set(this.#open.size);
  }
}

/** Returns the registry of the agent that has these metrics. */
export const getStreamRegistry: (metrics: Metrics) => StreamRegistry = memoizeByObject(
  (metrics: Metrics) => new StreamRegistry(metrics),
);
