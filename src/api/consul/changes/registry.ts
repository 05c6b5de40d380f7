import type { Counter, Gauge, Metrics } from "../../../lib/platform/index.ts";
import { memoizeByObject } from "../../../lib/util/memoize.ts";
import type { ChangeSubject } from "../../../model/index.ts";

export interface StreamClient {
  readonly subject: ChangeSubject;
  /** Empty for a Unix socket. */
  readonly address: string;
  readonly userAgent: string;
}

interface OpenStream {
  readonly client: StreamClient;
  /** The index up to which the client was sent every change, and whether more is waiting. */
  readonly progress: { readonly index: number; readonly isBehind: boolean };
}

/** An agent's open change streams, and their metrics. */
export class StreamRegistry {
  readonly resets: Counter;
  readonly failures: Counter;
  readonly #gauge: Gauge;
  readonly #open = new Set<OpenStream>();

  constructor(metrics: Metrics) {
    this.resets = metrics.counter(
      "changes.resets",
      "Listings that change streams began, at their start or after a gap",
    );
    this.failures = metrics.counter("changes.failures", "Change streams that ended with an error");
    this.#gauge = metrics.gauge("changes.streams", "Open change streams");
  }

  list(): readonly OpenStream[] {
    return [...this.#open];
  }

  recordOpened(stream: OpenStream): void {
    this.#gauge.set(this.#open.add(stream).size);
  }

  recordClosed(stream: OpenStream): void {
    this.#open.delete(stream);
    this.#gauge.set(this.#open.size);
  }
}

/** Returns the registry of the agent that has these metrics. */
export const getStreamRegistry: (metrics: Metrics) => StreamRegistry = memoizeByObject(
  (metrics: Metrics) => new StreamRegistry(metrics),
);
