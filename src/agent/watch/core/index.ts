export { WatchCore, type WatchOptions } from "./core.ts";
export { WatchConfigError, WatchParameters } from "./parameters.ts";
export { type CommonWatchParams, isConnectWatchType, parseCommonWatchParams, parseWatchPlan, rejectUnknownWatchParams } from "./plan.ts";
export type { WatchQuery, WatchCheckpoint, WatchEffect, WatchEvent, WatchPlan } from "./types.ts";
