export type { ClusterOptions } from "./bootstrap.ts";
export { changesBetween, followCluster, followTables } from "./cluster-events.ts";
export { listNetworks } from "./control/index.ts";
export { createOrchestrator } from "./orchestrator.ts";
