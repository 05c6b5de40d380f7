import type { Scope } from "../../util/scope.ts";
import type { Counter, Histogram, Metrics } from "../interfaces.ts";
import { FLOW_LEVELS } from "./levels.ts";

/** The measurements of all queues of one level in this process. */
export interface LevelMeter {
  length: number;
  /** The series of each agent in the process. */
  readonly series: Map<Metrics, { readonly wait: Histogram; readonly rejected: Counter }>;
}

const meters = new Map<string, LevelMeter>();

export function getLevelMeter(level: string): LevelMeter {
  const meter = meters.get(level) ?? { length: 0, series: new Map() };
  meters.set(level, meter);
  return meter;
}

/** Reports the length, wait time and rejections of each level until `scope` closes. */
export function registerQueueMetrics(scope: Scope, metrics: Required<Metrics>): void {
  for (const level of Object.keys(FLOW_LEVELS)) {
    const meter = getLevelMeter(level);
    const length = metrics.gauge("queue.length", "Requests that are waiting", { level });
    scope.use(metrics.beforeReading(() => length.set(meter.length)));
    meter.series.set(metrics, {
      wait: metrics.histogram("queue.wait", "Milliseconds that a request waited", { level }),
      rejected: metrics.counter("queue.rejected", "Requests that got status 429", { level }),
    });
    scope.defer(() => void meter.series.delete(metrics));
  }
}
