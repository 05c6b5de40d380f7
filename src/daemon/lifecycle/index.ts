export { type AgentProcess, startAgentProcess } from "./start.ts";
