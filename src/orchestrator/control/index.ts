export { requireCluster } from "./cluster.ts";
export { findData } from "./data.ts";
export { badRequest, notFound } from "./errors.ts";
export { handleControlRequest } from "./handlers.ts";
export { createDefaultNetworks } from "./networks/defaults.ts";
export { getManagers, type Managers } from "./nodes.ts";
export { planRebalance } from "./rebalance.ts";
export {
  findNode,
  findService,
  findTask,
  formatTaskName,
  getNodeHostname,
  listRows,
  requireNetwork,
} from "./references.ts";
export { DEFAULT_SWARM_SPEC, listIgnoredSwarmSettings } from "./swarm-spec.ts";
