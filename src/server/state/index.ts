export type { Change, ChangeLog, KeyChange, TreeChange } from "./change-log.ts";
export { encodeCommand, getEntryLogVersion, readCommandType } from "./command-codec.ts";
export type { Command, CommandBodies, CommandResults, CommandType } from "./commands.ts";
export { recordDroppedVoters } from "./dropped-voters.ts";
export { deriveEpochId } from "./epoch.ts";
export type { LockDelay, StateEvent } from "./events.ts";
export { type CommandGrowth, estimateGrowth, type RowGrowth } from "./growth/estimate.ts";
export { type ConditionalCommandType, isConditionalCommand } from "./growth/preview.ts";
export { iterateOldestRows } from "./history/commands.ts";
export { findRule, iterateUnder } from "./history/record.ts";
export {
  type HistoryRow,
  measureCreationRow,
  measureHistoryRow,
  measureLatestChange,
  type UndoRecord,
} from "./history/tables.ts";
export { openUndoLog, type UndoLog } from "./history/undo-log.ts";
export type { IndexedResult } from "./indexed.ts";
export { MIN_LIGHT_ROW_BYTES, MIN_ROW_BYTES, READ_PAGE_BYTES } from "./limits.ts";
export { extendLogHash } from "./log-hash.ts";
export { PageScan } from "./page-scan.ts";
export { leavesReceipt, SkippedWrite } from "./receipts/table.ts";
export { REPLAY_RULES } from "./replay-rules.ts";
export {
  describeLineage,
  doAclsDescendFrom,
  findCluster,
  type SnapshotLineage,
} from "./restore/acl-history.ts";
export { getRestoreIndex, isIndexDiscarded } from "./restore/discarded-indexes.ts";
export type { KeepOptions } from "./restore/step.ts";
export { createUpgradeHold } from "./restore/upgrade-hold.ts";
export { measureKvEntry, measureValue } from "./size.ts";
export {
  getSnapshotClusterVersion,
  inspectSnapshot,
  measureSnapshot,
  readSnapshotHeader,
  SnapshotLoader,
  type StateSnapshot,
} from "./snapshot.ts";
export { appendKeyToSnapshot, SnapshotBuilder } from "./snapshot-builder.ts";
export { formatSnapshotRecord, getSnapshotRecordKey } from "./snapshot-display.ts";
export { SnapshotRecordReader } from "./snapshot-format.ts";
export { mendSnapshot, type SnapshotBlocks } from "./snapshot-mender.ts";
export { RECORD_HEADER_BYTES } from "./snapshot-writer.ts";
export type { PagePosition, StateRead } from "./state-read.ts";
export { type CommandObserver, type ReplacedState, StateStore } from "./store.ts";
export { findCheck } from "./tables/checks.ts";
export { INTERNAL_CONFIG_KIND } from "./tables/config-entry-reader.ts";
export { getSessionCheckIds } from "./tables/definitions.ts";
export { listDueTimers, readExpiryClock } from "./tables/kv-expiry.ts";
export type { AclFilteredKeyRange } from "./tables/kv-reader.ts";
export { decodeKvRecord } from "./tables/kv-record.ts";
export { findMaintenance, listNodeMaintenance } from "./tables/maintenance-rows.ts";
export { findNode } from "./tables/nodes.ts";
export { findService } from "./tables/services.ts";
export { validateUuidFormat } from "./tables/session-id.ts";
export { DELAY_OF_ALL_LOCKS } from "./tables/sessions.ts";
export { StateTables } from "./tables/tables.ts";
export { WATCH_TOPICS } from "./topics.ts";
export { isReadOnlyOp } from "./txn.ts";
export { WatchSet } from "./watch.ts";
export { findRowNamespace } from "./workloads/namespaces.ts";
export { isTaskAssigned, listVolumeNodeIds } from "./workloads/tables.ts";
export type { WorkloadStateView } from "./workloads/workload-reader.ts";
export type { WriteStamp } from "./write-stamp.ts";
export { readStamp } from "./write-stamp.ts";
