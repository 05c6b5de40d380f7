export { requestHandler } from "./handle.ts";
export { firstNetworks } from "./networks/first.ts";
export { listNetworks } from "./networks/read.ts";
export { DEFAULT_SPEC } from "./swarm-spec.ts";
