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
export { runWatch, type WatchChange, type WatchDeps } from "./run.ts";
export { type WatchClient, Watches } from "./watches.ts";
