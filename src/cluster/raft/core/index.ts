export { type PeerReplicationStatus, RaftCore } from "./core.ts";
export { decodeRaftMessage } from "./decode.ts";
export type * from "./effects.ts";
export type * from "./events.ts";
export { MAX_APPEND_ENTRIES } from "./limits.ts";
export * from "./lineage.ts";
export {
  buildRaftConfiguration,
  findServer,
  validateRaftConfiguration,
} from "./membership.ts";
export type * from "./messages.ts";
export { DEFAULT_TIMING, type RaftTiming } from "./options.ts";
export { dropEntriesIfSnapshotConflicts } from "./state.ts";
export type * from "./types.ts";
