// The entry of the bundle that `loadStorageModules` evaluates.

/** @public */
export { DiskSpaceGuard } from "../../../src/lib/platform/index.ts";
/** @public */
export { openSimStorage } from "./open-storage.ts";
/** @public */
export { createProcessFiles } from "./process-files.ts";
