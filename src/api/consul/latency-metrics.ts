import type { Histogram, Metrics } from "../../lib/platform/index.ts";
import { getLatencyMetricName } from "./dispatch.ts";
import type { HttpEndpoint } from "./table.ts";

/**
 * Latency histograms for all routes. The legacy per-route metrics, such as `http.GET.v1.kv._`, are
 * registered at startup. Current Consul reports a single `api.http` metric with route labels, and
 * each of those series is registered on first use.
 */
export class RouteLatencyMetrics {
  readonly #byEndpoint = new Map<HttpEndpoint, ReadonlyMap<string, Histogram>>();
  /** Maps each route's histogram to its `api.http` series. */
  readonly #labeled = new Map<Histogram, Histogram>();
  readonly #metrics: Metrics;

  constructor(endpoints: readonly HttpEndpoint[], metrics: Metrics) {
    this.#metrics = metrics;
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

  observe(endpoint: HttpEndpoint, method: string, ms: number): void {
    const histogram = this.#byEndpoint.get(endpoint)?.get(method);
    if (histogram === undefined) return;
    histogram.observe(ms);
    let labeled = this.#labeled.get(histogram);
    if (labeled === undefined) {
      const labels = { method, path: endpoint.pattern.slice(1).replaceAll("/", "_") };
      labeled = this.#metrics.histogram("api.http", "HTTP request latency in milliseconds", labels);
      this.#labeled.set(histogram, labeled);
    }
    labeled.observe(ms);
  }
}
