export {
  initClusterOffline,
  type OfflineClusterInitOptions,
  type OfflineClusterInitResult,
} from "./offline-init.ts";
export { type AgentProcess, startAgentProcess } from "./start.ts";
