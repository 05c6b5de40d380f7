export { createSwarmRequestHandler } from "./handle.ts";
export { createDefaultNetworks } from "./networks/defaults.ts";
export { listNetworks } from "./networks/read.ts";
export { DEFAULT_SWARM_SPEC } from "./swarm-spec.ts";
export { handleApply } from "./workload.ts";
