export { openDataDirectory } from "./data-directory.ts";
export { decryptBackup, encryptBackup } from "./encryption/backup-cipher.ts";
export { DataEncryption } from "./encryption/data-encryption.ts";
export { type MasterKey, readMasterKeys } from "./encryption/master-key.ts";
export { FormatVersionFile } from "./format.ts";
export { openInMemoryStorage } from "./memory.ts";
export { type LevelDbStorageOptions, loadLevelDb, openLevelDbStorage } from "./open-level.ts";
export {
  deletePeersFile,
  readPeersFile,
  toRaftConfiguration,
  writePeersInfo,
} from "./peers-file.ts";
export {
  markForRefill,
  openRefillableStorage,
  openTrustedStorage,
  replaceStorage,
} from "./refill.ts";
export { type MergedLog, mergeLogs } from "./salvage/merge-logs.ts";
export {
  findLastConfiguration,
  type IntactData,
  readIntactData,
} from "./salvage/read-directory.ts";
export type { FoundSnapshot } from "./salvage/read-snapshot.ts";
