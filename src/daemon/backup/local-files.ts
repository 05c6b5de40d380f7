import { decryptBackup, type MasterKey } from "../../cluster/storage/index.ts";
import {
  DiskSpaceGuard,
  type FileSystem,
  type FileWriter,
  getDiskReserveBytes,
} from "../../lib/platform/index.ts";
import { inspectArchive, readFileChunks } from "../../server/snapshot-archive/index.ts";
import { type BackupFile, listBackupFiles } from "./names.ts";
import type { BackupOptions } from "./options.ts";

/** Lists this datacenter's backups of one epoch, oldest first. */
export async function listEpochFiles(
  { platform, settings, datacenter }: BackupOptions,
  epoch: string,
): Promise<BackupFile[]> {
  const all = await listBackupFiles(platform.files, settings.directory);
  return all.filter((file) => file.datacenter === datacenter && file.epoch === epoch);
}

/** Creates a file whose writes fail rather than take the disk space that Raft needs. */
export async function createBackupFile(options: BackupOptions, path: string): Promise<FileWriter> {
  const { platform, settings, dataDir, getSnapshotBytes } = options;
  const { files } = platform;
  const dataDisk = dataDir === "" ? undefined : await files.space(dataDir);
  const guard = new DiskSpaceGuard({
    files,
    directory: settings.directory,
    getKeptBytes: (space) =>
      space.device === dataDisk?.device ? getSnapshotBytes() + 2 * getDiskReserveBytes(space) : 0,
  });
  return guard.wrap(await files.create(path));
}

/** Verifies a snapshot file, and returns its index. */
export async function inspectBackup(
  files: FileSystem,
  path: string,
  master: MasterKey | undefined,
): Promise<number> {
  const stored = decryptBackup(readFileChunks(files, path), master ? [master] : []);
  return (await inspectArchive(stored)).index;
}
