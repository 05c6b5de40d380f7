export { openDataDirectory } from "./data-directory.ts";
export { decryptBackup, encryptBackup } from "./encryption/backup-cipher.ts";
export { DataEncryption } from "./encryption/data-encryption.ts";
export { type MasterKey, readMasterKeys } from "./encryption/master-key.ts";
export { openInMemoryStorage } from "./memory.ts";
export { loadLevelDb, openLevelDbStorage } from "./open-level.ts";
export {
  deletePeersFile,
  readPeersFile,
  toRaftConfiguration,
  writePeersInfo,
} from "./peers-file.ts";
