export type { ClusterOptions } from "./bootstrap.ts";
export { diffClusterEvents, watchClusterEvents, watchSwarmTables } from "./cluster-events.ts";
export { listNetworks } from "./control/index.ts";
export { createOrchestrator } from "./orchestrator.ts";
