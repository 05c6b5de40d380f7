export { type PreparedCluster, type PrepareRequest, prepareCluster } from "./prepare.ts";
export { type AgentProcess, startAgentProcess } from "./start.ts";
