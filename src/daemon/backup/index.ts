export { type BackupPoint, buildFromBackups } from "./build.ts";
export { ChainChecker } from "./chain-checker.ts";
export { BACKUP_CHECK_INTERVAL_MS, BACKUP_RETRY_MS } from "./limits.ts";
export { LogArchiver } from "./log-archiver.ts";
export { listBackupFiles } from "./names.ts";
export { loadStateFile, saveStateFile } from "./offline-state.ts";
export type { BackupOptions } from "./options.ts";
export { type SalvageReport, salvage } from "./salvage.ts";
export { BackupScheduler } from "./scheduler.ts";
