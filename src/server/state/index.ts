export { FIRST_RECORDED_VERSION } from "./cluster-version.ts";
export { dependsOnVersion, encodeCommand, getEntryLogVersion } from "./command-codec.ts";
export type { Command, CommandBodies, CommandResults, CommandType } from "./commands.ts";
export { upgradeRequiredError } from "./downgrade.ts";
export type { StateEvent } from "./events.ts";
export type { Indexed } from "./indexed.ts";
export { LOG_VERSION } from "./log-version.ts";
export type { CommandOutcome } from "./outcome.ts";
export { KEEP_MEMBERSHIP_VERSION } from "./restore-step.ts";
export {
  getSnapshotClusterVersion,
  inspectSnapshot,
  type SnapshotSummary,
  type StateSnapshot,
} from "./snapshot.ts";
export { SnapshotBuilder } from "./snapshot-builder.ts";
export { formatSnapshotRecord, getSnapshotRecordKey } from "./snapshot-display.ts";
export { RecordReader } from "./snapshot-format.ts";
export { RECORD_HEADER_BYTES } from "./snapshot-writer.ts";
export { StateStore, type StateStoreOptions } from "./store.ts";
export type { ServiceQuery } from "./tables/catalog-reader.ts";
export type { AclFilteredKeyRange } from "./tables/kv-reader.ts";
export { validateUuidFormat } from "./tables/session-id.ts";
export type { SwarmView } from "./tables/swarm-reader.ts";
export { isReadOnlyOp } from "./txn.ts";
export { WatchSet } from "./watch.ts";
