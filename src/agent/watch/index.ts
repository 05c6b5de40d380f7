export {
  isConnectWatchType,
  parseCommonWatchParams,
  parseWatchPlan,
  rejectUnknownWatchParams,
  WatchConfigError,
  WatchCore,
  type WatchEvent,
  WatchParameters,
  type WatchPlan,
} from "./core/index.ts";
export { type AgentWatch, checkWatchEndpoint, decodeWatches } from "./definition.ts";
export { type Change, runWatch, type WatchDeps } from "./run.ts";
export { type WatchClient, Watches } from "./watches.ts";
