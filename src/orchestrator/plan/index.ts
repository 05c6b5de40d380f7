export { allocateNetwork } from "./allocate-network.ts";
export { type Constraint, parseConstraint } from "./constraint.ts";
export { compileConstraints } from "./constraint-match.ts";
export { findUnmetDependency } from "./dependencies.ts";
export { evictTask } from "./eviction.ts";
export * from "./labels.ts";
export type { NetworkAllocator } from "./networks.ts";
export { isPlaced } from "./node-loads.ts";
export { buildNodeStatus, getNodeStatusCode, hasLeftCluster } from "./node-status.ts";
export { type AgentView, NodePlanner } from "./nodes.ts";
export { isUnplaced } from "./place.ts";
export { Planner } from "./planner.ts";
export { previewRebalancing } from "./preview.ts";
export {
  applyServiceSpecUpdate,
  buildNewService,
  isJob,
  promoteService,
  type RevisionContext,
  rollBackService,
} from "./revisions.ts";
export { getJobSchedule } from "./schedule.ts";
export { groupBySlot } from "./service-tasks.ts";
export { haveSameWorkload } from "./spec-changes.ts";
export { SpecMatcher } from "./spec-matcher.ts";
export { getTaskStateRank, hasEnded, isRunning, isSlotExhausted, shouldTaskRun } from "./states.ts";
export { omitStoreMetadata } from "./store-metadata.ts";
export { describeNode, findDataNode, isStateful, listLocalVolumes } from "./volumes.ts";
export { type ExplanationSubject, explainPlacement } from "./why/explain.ts";
export { explainPort } from "./why/port.ts";
