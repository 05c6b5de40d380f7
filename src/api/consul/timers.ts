import type { Histogram, Metrics } from "../../lib/platform/index.ts";
import { getLatencyMetricName } from "./run.ts";
import type { Endpoint } from "./table.ts";

/**
 * Latency histograms for all routes, registered at startup under Consul's names, such as
 * `http.GET.v1.kv._`.
 */
export class RouteLatencyMetrics {
  readonly #byEndpoint = new Map<Endpoint, ReadonlyMap<string, Histogram>>();

  constructor(endpoints: readonly Endpoint[], metrics: Metrics) {
    for (const endpoint of endpoints) {
      const timers = [...endpoint.byMethod.values()].map((route): [string, Histogram] => [
        route.method,
        metrics.histogram(
          getLatencyMetricName(endpoint, route),
          `Latency of ${route.method} ${route.path} in milliseconds, including time spent blocking`,
        ),
      ]);
      this.#byEndpoint.set(endpoint, new Map(timers));
    }
  }

  observe(endpoint: Endpoint, method: string, ms: number): void {
    this.#byEndpoint.get(endpoint)?.get(method)?.observe(ms);
  }
}
