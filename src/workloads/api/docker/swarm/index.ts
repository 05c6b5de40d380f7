export { findAuditedName } from "./audited-name.ts";
export { createEngineAdapter, sendSwarmRequest } from "./dispatch.ts";
export { listNetworks } from "./networks/read.ts";
export { listUnknownSwarmSpecFields } from "./swarm.ts";
