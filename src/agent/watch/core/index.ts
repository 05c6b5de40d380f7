export { WatchCore, type WatchOptions } from "./core.ts";
export { WatchParameters, WatchConfigError } from "./parameters.ts";
export { type CommonWatchParams, isConnectWatchType, rejectUnknownWatchParams, parseCommonWatchParams, parseWatchPlan } from "./plan.ts";
export type { Question, WatchCheckpoint, WatchEffect, WatchEvent, WatchPlan } from "./types.ts";
