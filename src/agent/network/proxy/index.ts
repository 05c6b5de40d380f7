export { drainMsOf } from "./labels.ts";
export type { TrafficPath } from "./path-choice.ts";
export type { TrafficPort, VirtualAddresses } from "./ports.ts";
export type { ServiceNames } from "./service-names.ts";
export { Traffic, type TrafficOptions } from "./traffic.ts";
