export { allocateNetwork } from "./allocate-network.ts";
export { findMissingCapability, POLICY_REQUIREMENTS } from "./capabilities.ts";
export { parseConstraint } from "./constraint.ts";
export { compileConstraints, compilePlacement } from "./constraint-match.ts";
export { findBlockingDependency } from "./dependencies.ts";
export { evictTask } from "./eviction.ts";
export * from "./labels.ts";
export type { NetworkAllocator } from "./networks.ts";
export { isTaskScheduled } from "./node-loads.ts";
export {
  buildNodeStatus,
  formatNodeRemoval,
  getNodeStatusCode,
  hasLeftCluster,
} from "./node-status.ts";
export { type AgentGossipState, NodePlanner } from "./nodes.ts";
export { needsScheduling } from "./place.ts";
export { Planner } from "./planner.ts";
export { previewRebalancing } from "./preview.ts";
export { listHostPortClaims, listHostPortConflicts } from "./published-ports.ts";
export { QuotaWaits } from "./quota-waits.ts";
export { RelocationChecker } from "./relocation.ts";
export { isRestartAllowed } from "./restart-policy.ts";
export {
  applyServiceSpecUpdate,
  buildNewService,
  promoteService,
  type RevisionContext,
  rollBackService,
} from "./revisions.ts";
export { getJobSchedule } from "./schedule.ts";
export { groupBySlot } from "./service-tasks.ts";
export {
  BRIEF_WAIT_MS,
  getSlowStartNote,
  isSlowToStart,
  isUnreadyAcrossStops,
  TASK_STARTUP_GRACE_PERIOD_MS,
} from "./slow-start.ts";
export { haveSameWorkload } from "./spec-changes.ts";
export { TaskSpecMatcher } from "./spec-matcher.ts";
export {
  getTaskStateRank,
  hasRunningContainer,
  hasSlotExhaustedRestarts,
  isRunning,
  isTaskTerminal,
  shouldTaskRun,
} from "./states.ts";
export { omitStoreMetadata } from "./store-metadata.ts";
export { includeRequestedNetworks } from "./task-requirements.ts";
export { isAbsentFromNode } from "./volume-inventories.ts";
export { findSlotVolumeNode, isLeftBehindBy, isStateful, usesVolumes } from "./volumes.ts";
export { suggestRemedies } from "./why/advisor.ts";
export { describeContainers } from "./why/containers.ts";
export { describeTask } from "./why/describe-task.ts";
export { type ExplanationSubject, explainPlacement } from "./why/explain.ts";
export { explainPortRouting } from "./why/port.ts";
