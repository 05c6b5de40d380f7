export { getNotManagerReason, handleClusterRequest, MEMBERSHIP_ROUTES } from "./cluster.ts";
export { addLocalNetworkState } from "./data-plane-state.ts";
export { buildSwarmInfo } from "./info.ts";
export type { LocalSwarmStatus, SwarmNodeApi } from "./interfaces.ts";
export { isLogsRequest } from "./logs/path.ts";
export { readLogs } from "./logs/serve.ts";
export { startEngineApiServer } from "./server.ts";
