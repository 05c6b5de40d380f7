export type { EndpointNames } from "./endpoint-names.ts";
export type { TrafficClient, VirtualAddresses } from "./interfaces.ts";
export { getDrainTimeoutMs } from "./labels.ts";
export type { TrafficPath } from "./path-selector.ts";
export type { ServiceNames } from "./service-names.ts";
export { TrafficRouter, type TrafficRouterOptions } from "./traffic.ts";
