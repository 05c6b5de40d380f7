export { type PeerReplicationStatus, RaftCore } from "./core.ts";
export {
  decodeConfiguration,
  decodeEntry,
  decodeRaftMessage,
  decodeSnapshotMeta,
} from "./decode.ts";
export type * from "./effects.ts";
export type * from "./events.ts";
export { getEntrySizeBytes } from "./log.ts";
export {
  buildRaftConfiguration,
  findServer,
  isVoter,
  validateRaftConfiguration,
} from "./membership.ts";
export type * from "./messages.ts";
export { DEFAULT_TIMING, type RaftCoreOptions, type RaftTiming } from "./options.ts";
export { getQuorumSize } from "./quorum.ts";
export { dropEntriesIfSnapshotConflicts } from "./state.ts";
export type * from "./types.ts";
