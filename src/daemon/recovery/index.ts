export type { PeerServer } from "./agent/local-server.ts";
export { answerRequest, askAgent } from "./agent/mailbox.ts";
export { RecoveryService } from "./agent/service.ts";
export { type BackupPoint, buildFromBackups } from "./build.ts";
export { planFromOwnFiles, planFromSnapshot, recoverFromPeersFile } from "./own-files.ts";
export { type InstallPlan, planRecovery } from "./plan.ts";
export { HOLD_NOTICE, needsUpgradeHold } from "./precautions.ts";
export {
  formatFindings,
  formatTime,
  type Outcome,
  printPlan,
  type RecoveryRequest,
  type Reporter,
} from "./report.ts";
export { type SalvageReport, salvage } from "./salvage.ts";
export { openSnapshotFile } from "./sources/archive.ts";
export { examineLocations } from "./sources/locations.ts";
export { joinSurveys } from "./sources/source.ts";
export { saveStateFile } from "./state-file.ts";
export {
  recoverStoppedServer,
  StoppedServer,
  type StoppedServerOptions,
} from "./stopped-server.ts";
