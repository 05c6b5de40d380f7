export * from "./consul/index.ts";
export {
  DEV_TIMING,
  estimateRttSeconds,
  type GossipTiming,
  LAN_TIMING,
  scalePushPullInterval,
  WAN_TIMING,
} from "./core/index.ts";
export { splitJoinAddress } from "./join.ts";
export {
  type GossipKeySource,
  loadInitialGossipKeys,
  readGossipKeys,
  readKeyringFile,
} from "./keyring.ts";
export { DEFAULT_MAX_EVENT_BYTES } from "./limits.ts";
export { toSerfStatusCode } from "./members.ts";
export { getFreeTagBytes } from "./meta.ts";
export { applyTimingOverrides } from "./overrides.ts";
export { watchSelectedMembers } from "./selected-members.ts";
export { readSerfSnapshot } from "./snapshot.ts";
export { startGossip } from "./start.ts";
export type * from "./types.ts";
