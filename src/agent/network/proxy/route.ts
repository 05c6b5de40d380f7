import type { RoundRobinBalancer } from "./balancer.ts";
import type { TrafficMetrics } from "./metrics.ts";
import type { ProxyProtocol } from "./proxy-header.ts";

/** The backends and settings of a published port. They can change while the port is open. */
export interface PublishedPortRoute {
  readonly balancer: RoundRobinBalancer;
  readonly metrics: TrafficMetrics;
  /** If `undefined`, no PROXY protocol header is sent. */
  proxyProtocol: ProxyProtocol | undefined;
}
