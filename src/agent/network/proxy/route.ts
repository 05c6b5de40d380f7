import type { Balancer } from "./balancer.ts";
import type { TrafficMeters } from "./meters.ts";
import type { ProxyProtocol } from "./proxy-header.ts";

/** What a published port leads to. It changes while the port is open. */
export interface Route {
  readonly balancer: Balancer;
  readonly meters: TrafficMeters;
  /** `undefined`: tasks are not told who the client is. */
  proxyProtocol: ProxyProtocol | undefined;
}
