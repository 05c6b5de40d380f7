export { initClusterOffline } from "./joining/offline-init.ts";
export { type AgentProcess, startAgentProcess } from "./start.ts";
