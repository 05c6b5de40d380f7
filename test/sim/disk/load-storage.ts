import { join } from "node:path";
import { type EditedFile, loadEditedModule } from "../../support/edited-module.ts";
import { createLevelModule } from "./level/database.ts";
import { MountTable } from "./mounts.ts";
import { createFsPromises, SYNCHRONOUS_FS } from "./node-fs.ts";
import type * as Exports from "./storage-modules.ts";

export type StorageModules = typeof Exports & { readonly mounts: MountTable };

/**
 * Loads only the product's file system and storage on simulated disks, which is much faster than
 * the whole sandbox. `edited` replaces the source of one file.
 */
export async function loadStorageModules(edited?: EditedFile): Promise<StorageModules> {
  const mounts = new MountTable();
  const simulated: Readonly<Record<string, object>> = {
    "node:fs": SYNCHRONOUS_FS,
    "node:fs/promises": createFsPromises(mounts),
    level: createLevelModule(mounts),
  };
  const entry = join(import.meta.dirname, "storage-modules.ts");
  return { ...(await loadEditedModule<typeof Exports>(entry, edited, simulated)), mounts };
}
