export { PendingCopyStore } from "./pending-copies.ts";
export { VolumeTransferRunner } from "./transfer-runner.ts";
export { VolumeWorkerLauncher } from "./volume-workers.ts";
export type { WorkerProgress } from "./worker-jobs.ts";
