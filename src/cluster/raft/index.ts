export {
  buildRaftConfiguration,
  decodeConfiguration,
  decodeEntry,
  decodeRaftMessage,
  decodeSnapshotMeta,
  validateRaftConfiguration,
} from "./core/index.ts";
export type * from "./core/messages.ts";
export type * from "./core/types.ts";
export type * from "./interfaces.ts";
export type * from "./node.ts";
export type * from "./options.ts";
export { type RestoredRaftState, type RestoreOptions, recoverRaft } from "./recover.ts";
export { startRaft } from "./start.ts";
