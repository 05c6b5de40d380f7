export {
  initClusterOffline,
  type OfflineClusterInitOptions,
  type OfflineClusterInitResult,
} from "./prepare.ts";
export { type AgentProcess, startAgentProcess } from "./start.ts";
