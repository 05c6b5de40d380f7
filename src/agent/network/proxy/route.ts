import type { Balancer } from "./balancer.ts";
import type { TrafficMetrics } from "./metrics.ts";
import type { ProxyProtocol } from "./proxy-header.ts";

/** The backends and settings of a published port. They can change while the port is open. */
export interface Route {
  readonly balancer: Balancer;
  readonly metrics: TrafficMetrics;
  /** If `undefined`, no PROXY protocol header is sent. */
  proxyProtocol: ProxyProtocol | undefined;
}
