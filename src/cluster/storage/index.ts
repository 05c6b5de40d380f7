export { openDataDirectory } from "./data-directory.ts";
export {
  createFileKey,
  decryptBackup,
  decryptWithFileKey,
  encryptBackup,
  encryptWithFileKey,
} from "./encryption/backup-cipher.ts";
export { DataEncryption } from "./encryption/data-encryption.ts";
export { getKeyFingerprint, type MasterKey, readMasterKeys } from "./encryption/master-key.ts";
export { EPOCH_FILE, type EpochRecord, readEpochFile, writeEpochFile } from "./epoch-file.ts";
export { FormatVersionFile } from "./format.ts";
export { DAMAGED_SETS_RETAINED } from "./limits.ts";
export { INTERRUPTED_REASON, markForRefill, markReplaced } from "./markers.ts";
export { openInMemoryStorage } from "./memory.ts";
export { loadLevelDb, openLevelDbStorage } from "./open-level.ts";
export {
  deletePeersFile,
  readPeersFile,
  toRaftConfiguration,
  writePeersInfo,
} from "./peers-file.ts";
export type { EntryRecord } from "./record.ts";
export {
  openRefillableStorage,
  openTrustedStorage,
  replaceStorage,
  type UnusedFiles,
} from "./refill.ts";
export { type MergedLog, mergeLogs } from "./salvage/merge-logs.ts";
export {
  type IntactData,
  readIntactData,
} from "./salvage/read-directory.ts";
export { readDataKeys } from "./salvage/read-keys.ts";
export type { FoundSnapshot, SnapshotContent } from "./salvage/read-snapshot.ts";
export {
  getRestoreSnapshotIndex,
  listRestoreSnapshots,
  listSavedSnapshots,
  nameRestoreSnapshot,
  UPGRADE_SNAPSHOT_FILE,
  writeSnapshotFile,
} from "./saved-snapshots.ts";
export { deleteCoveredSets, listSetAside } from "./set-aside.ts";
export { checkSmallFiles } from "./small-files.ts";
