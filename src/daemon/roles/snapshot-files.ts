import { join } from "node:path";
import {
  createFileKey,
  decryptBackup,
  encryptBackup,
  getRestoreSnapshotIndex,
  listRestoreSnapshots,
  nameRestoreSnapshot,
  UPGRADE_SNAPSHOT_FILE,
  writeSnapshotFile,
} from "../../cluster/storage/index.ts";
import type { Server, SnapshotFiles } from "../../server/index.ts";
import type { NodeOptions } from "./options.ts";

/** More than one, so that a second wrong restore does not replace the copy of the real state. */
const KEPT_EARLIER_RESTORES = 3;

/**
 * Returns the snapshots from which an operator can undo an upgrade or a restore. They are encrypted
 * like a backup, so that they can be read without the data directory. Saving rejects with code `disk`.
 */
export function createSnapshotFiles(
  { config, platform, encryption }: NodeOptions,
  saveBackup: Server["saveBackup"],
): SnapshotFiles {
  const files = encryption?.rawFiles ?? platform.files;
  const directory = config.dataDir;
  const logger = platform.log.logger.named("server");
  const save = async (name: (index: number) => string, signal?: AbortSignal): Promise<string> => {
    const { index, chunks } = await saveBackup();
    const path = join(directory, name(index));
    const master = encryption?.masterKey;
    await writeSnapshotFile(files, path, master ? encryptBackup(chunks, master) : chunks, signal);
    return path;
  };
  return {
    async saveBeforeUpgrade(signal) {
      if (directory === "") return;
      const path = await save(() => UPGRADE_SNAPSHOT_FILE, signal);
      logger.info("Saved a snapshot in the previous data format", { path });
    },
    async saveBeforeRestore(lastRestoreIndex) {
      if (directory === "") return undefined;
      const path = await save(nameRestoreSnapshot);
      logger.info("Saved the state that a restore replaces", { path });
      const names = await listRestoreSnapshots(files, directory);
      const others = names.filter((name) => join(directory, name) !== path);
      // No restore has replaced the state of a later file, so the new file supersedes it.
      const kept = others
        .filter((name) => getRestoreSnapshotIndex(name) < lastRestoreIndex)
        .slice(0, KEPT_EARLIER_RESTORES);
      for (const name of others)
        if (!kept.includes(name)) await files.remove(join(directory, name));
      return path;
    },
    createFileKey() {
      const master = encryption?.masterKey;
      return master && createFileKey(master).toString("base64");
    },
    decrypt: (chunks) => decryptBackup(chunks, encryption?.masterKeys ?? []),
  };
}
