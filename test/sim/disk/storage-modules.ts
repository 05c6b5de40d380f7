// The entry of the bundle that `loadStorageModules` evaluates.

/** @public */
export { reencryptDamagedFile } from "../../../src/cluster/storage/encryption/damaged-files.ts";
/** @public */
export { DataKeyring } from "../../../src/cluster/storage/encryption/data-keys.ts";
/** @public */
export { writeSnapshotFile } from "../../../src/cluster/storage/saved-snapshots.ts";
/** @public */
export { DiskSpaceGuard } from "../../../src/lib/platform/index.ts";
/** @public */
export { openSimStorage } from "./open-storage.ts";
/** @public */
export { createProcessFiles } from "./process-files.ts";
