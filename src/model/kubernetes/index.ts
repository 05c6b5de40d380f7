export type * from "./cluster.ts";
export * from "./kinds.ts";
export * from "./meta.ts";
export * from "./networking.ts";
export * from "./pod.ts";
export * from "./quantity.ts";
export * from "./selectors.ts";
export type * from "./workloads.ts";
