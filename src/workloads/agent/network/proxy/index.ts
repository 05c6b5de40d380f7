export { type ProxyBackend, RoundRobinBalancer } from "./balancer.ts";
export type { EndpointDnsResolver } from "./endpoint-dns.ts";
export { getRouteBackends } from "./ingress-controller.ts";
export {
  EMPTY_PROXY_STATE,
  type IngressOptions,
  type IngressProxy,
  type IngressState,
  type ProxyState,
  type ProxyStatus,
  type PublishedPort,
  type RoutingTableClient,
  type TrafficProxy,
} from "./interfaces.ts";
export { getDrainTimeoutMs } from "./labels.ts";
export { CONNECT_TIMEOUT_MS } from "./limits.ts";
export { type ListenFunction, listenOnPort } from "./listen.ts";
export { LocalProxy } from "./local-proxy.ts";
export { LostTaskDetector } from "./lost-task-detector.ts";
export { createTrafficMetrics, type TrafficMetrics } from "./metrics.ts";
export type { PortForwardingMode } from "./path-selector.ts";
export type { LocalNameState, NameState } from "./service-names.ts";
export { RoutingTable } from "./table.ts";
export { TrafficRouter, type TrafficRouterOptions } from "./traffic.ts";
