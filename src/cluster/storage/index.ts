export { type DataDirectory, openDataDirectory } from "./data-directory.ts";
export { DataEncryption } from "./encryption/data-encryption.ts";
export { openMemory } from "./memory.ts";
export { type LevelDbStorageOptions, loadLevelDb, openLevelDbStorage } from "./open-level.ts";
export {
  deletePeersFile,
  type PeersFile,
  readPeersFile,
  toRaftConfiguration,
  writePeersInfo,
} from "./peers-file.ts";
