export { VolumeWorkerLauncher } from "./volume-workers.ts";
