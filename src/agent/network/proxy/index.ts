export { type Backend, Balancer } from "./balancer.ts";
export type { EndpointNames } from "./endpoint-names.ts";
export { getRouteBackends } from "./ingress-controller.ts";
export type {
  IngressOptions,
  IngressProxy,
  IngressState,
  TrafficClient,
  VirtualAddresses,
} from "./interfaces.ts";
export { getDrainTimeoutMs } from "./labels.ts";
export type { TrafficPath } from "./path-selector.ts";
export type { ServiceNames } from "./service-names.ts";
export { TrafficRouter, type TrafficRouterOptions } from "./traffic.ts";
