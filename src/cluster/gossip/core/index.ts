export * from "./coordinates.ts";
export { GossipCore } from "./core.ts";
export { MAX_COMPOUND_PARTS } from "./limits.ts";
export type * from "./messages.ts";
export { computeDefaultQueryTimeoutMs } from "./queries.ts";
export { SerfCore, sortEventsByTime } from "./serf.ts";
export type * from "./serf-types.ts";
export * from "./timing.ts";
export type * from "./types.ts";
