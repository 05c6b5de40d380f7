export {
  isConnectWatchType,
  parseCommonWatchParams,
  parseWatchPlan,
  rejectUnknownWatchParams,
  WatchConfigError,
  type WatchEvent,
  WatchParameters,
  type WatchPlan,
  WatchStateMachine,
} from "./core/index.ts";
export { type AgentWatch, checkWatchEndpoint, decodeWatches } from "./definition.ts";
export { runWatch, type WatchHandlerInput } from "./run.ts";
export { WatchManager } from "./watches.ts";
