export { type PrepareClusterOptions, type PreparedCluster, prepareCluster } from "./prepare.ts";
export { type AgentProcess, startAgentProcess } from "./start.ts";
