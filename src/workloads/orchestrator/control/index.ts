export { requireCluster, rotateCa } from "./cluster.ts";
export { createBadRequestError, createNotFoundError } from "./errors.ts";
export { handleControlRequest } from "./handlers.ts";
export { createDefaultNetworks } from "./networks/defaults.ts";
export { getManagerMembership, type ManagerMembership } from "./nodes.ts";
export { planRebalance } from "./rebalance.ts";
export {
  findNode,
  findService,
  findTask,
  formatTaskName,
  getNodeHostname,
  listRows,
} from "./references.ts";
export { addRemovals } from "./removed-agents.ts";
export { findSecretOrConfig } from "./secrets-configs.ts";
export { listFileReferences } from "./services/dependencies.ts";
export { DEFAULT_SWARM_SPEC, listIgnoredSwarmSettings } from "./swarm-spec.ts";
export type { PrivilegeCheck } from "./transaction.ts";
export { judgeVolumeRequest, recordVolumeData, recordVolumeDirectory } from "./volumes/grants.ts";
export { iterateServiceVolumes, listBoundSlots } from "./volumes/references.ts";
