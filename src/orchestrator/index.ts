export { changesBetween, followCluster, followTables } from "./cluster-events.ts";
export { listNetworks } from "./control/index.ts";
export type { ClusterOptions } from "./founding.ts";
export { createOrchestrator } from "./orchestrator.ts";
