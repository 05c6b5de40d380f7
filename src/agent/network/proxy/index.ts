export { type ProxyBackend, RoundRobinBalancer } from "./balancer.ts";
export type { EndpointDnsResolver } from "./endpoint-dns.ts";
export { getRouteBackends } from "./ingress-controller.ts";
export type {
  IngressOptions,
  IngressProxy,
  IngressState,
  RoutingTableClient,
} from "./interfaces.ts";
export { getDrainTimeoutMs } from "./labels.ts";
export type { PortForwardingMode } from "./path-selector.ts";
export type { ServiceNameResolver } from "./service-names.ts";
export { TrafficRouter, type TrafficRouterOptions } from "./traffic.ts";
