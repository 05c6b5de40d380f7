export type { TrafficClient, VirtualAddresses } from "./interfaces.ts";
export { getDrainTimeoutMs } from "./labels.ts";
export type { TrafficPath } from "./path-choice.ts";
export type { ServiceNames } from "./service-names.ts";
export { Traffic, type TrafficOptions } from "./traffic.ts";
