export { WatchStateMachine } from "./core.ts";
export { WatchConfigError, WatchParameters } from "./parameters.ts";
export * from "./plan.ts";
export type { WatchCheckpoint, WatchEffect, WatchEvent, WatchPlan, WatchQuery } from "./types.ts";
