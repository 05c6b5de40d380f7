export { ChainChecker } from "./chain-checker.ts";
export type { Destination } from "./destination/interfaces.ts";
export { openDestination } from "./destination/open.ts";
export { DestinationGuard, initializeDestination, requireMarker } from "./destination-guard.ts";
export {
  decodeFrame,
  type Frame,
  type FrameContent,
  type FrameRange,
  type FrameScan,
} from "./frames.ts";
export { BACKUP_CHECK_INTERVAL_MS, BACKUP_RETRY_MS, BACKUP_TIMEOUT_MS } from "./limits.ts";
export { LogArchiver } from "./log-archiver.ts";
export { DIVERGED_PREFIX, selectByIndex } from "./names.ts";
export { type BackupObject, listBackups, readFrames } from "./objects.ts";
export type { BackupOptions } from "./options.ts";
export { runBackups } from "./run.ts";
export { BackupScheduler } from "./scheduler.ts";
export { waitForBackupIndex } from "./wait-for-index.ts";
