export { askCluster, MEMBERSHIP_ROUTES } from "./cluster.ts";
export { swarmInfo } from "./info.ts";
export { isOfLogs, readLogs } from "./logs/serve.ts";
export type { LocalSwarm, SwarmPort } from "./ports.ts";
export { asSeenBy } from "./programmed.ts";
export { type EngineApi, type EngineApiOptions, openEngineApi } from "./server.ts";
