export type { Autoscaler } from "./autoscale/autoscaler.ts";
export { bootstrapSwarm, type ClusterOptions, DEFAULT_ADDRESS_POOL } from "./bootstrap.ts";
export { diffClusterEvents, watchClusterEvents, watchWorkloadTables } from "./cluster-events.ts";
export * from "./control/index.ts";
export { getNextRunTime } from "./next-run.ts";
export {
  createOrchestrator,
  type EngineAdapterFactory,
  type PublishedPortStatusSource,
} from "./orchestrator.ts";
