export { VolumeBackupRunner } from "./backup-runner.ts";
export { HOOK_TIMEOUT_MS } from "./limits.ts";
export { type BackupRepository, findBackup, openRepository } from "./repository.ts";
export { listExpiredBackups } from "./retention.ts";
