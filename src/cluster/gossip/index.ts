export * from "./consul/index.ts";
export {
  type Coordinate,
  computeDefaultQueryTimeoutMs,
  DEV_TIMING,
  estimateRttSeconds,
  type GossipTiming,
  LAN_TIMING,
  LOCAL_TIMING,
  type QueryFilter,
  type SerfStatus,
  WAN_TIMING,
} from "./core/index.ts";
export { splitJoinAddress } from "./join.ts";
export { decodeGossipKey, loadInitialGossipKeys, readKeyringFile } from "./keyring-file.ts";
export { toSerfStatusCode } from "./members.ts";
export { applyTimingOverrides, type GossipTimingOverrides } from "./overrides.ts";
export { startGossip } from "./start.ts";
export type * from "./types.ts";
