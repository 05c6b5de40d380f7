export { initClusterOffline } from "./offline-init.ts";
export { type AgentProcess, startAgentProcess } from "./start.ts";
