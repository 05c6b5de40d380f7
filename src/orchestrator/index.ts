export { bootstrapSwarm, type ClusterOptions, DEFAULT_ADDRESS_POOL } from "./bootstrap.ts";
export { diffClusterEvents, watchClusterEvents, watchWorkloadTables } from "./cluster-events.ts";
export * from "./control/index.ts";
export {
  createOrchestrator,
  type EngineAdapterFactory,
  type OrchestratorOptions,
} from "./orchestrator.ts";
export type { ObjectProblems } from "./overview/object-problems.ts";
export { assessService } from "./overview/service.ts";
export { createPreview, type OrchestratorPreview } from "./preview.ts";
export { handleQuery } from "./queries/handlers.ts";
export { getServiceModeName } from "./queries/service-details.ts";
export { getServiceStatus, type ServiceTaskCounter } from "./queries/task-counts.ts";
