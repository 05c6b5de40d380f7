// The snapshots that a leader saves in its data directory before a step that is hard to undo.
import { dirname, join } from "node:path";
import { DiskSpaceGuard, type FileSystem } from "../../lib/platform/index.ts";
import { decryptBackup, encryptBackup } from "./encryption/backup-cipher.ts";
import type { MasterKey } from "./encryption/master-key.ts";

/** The snapshot in the previous format that a leader saves before it finalizes an upgrade. */
export const UPGRADE_SNAPSHOT_FILE = "before-upgrade.snap";
const RESTORE_SNAPSHOT_FILE = /^before-restore-(\d+)\.snap$/;
const CHUNK_BYTES = 256 * 1024;

export function nameRestoreSnapshot(index: number): string {
  return `before-restore-${index}.snap`;
}

export function getRestoreSnapshotIndex(name: string): number {
  return Number(RESTORE_SNAPSHOT_FILE.exec(name)?.[1]);
}

/** Lists the names of the snapshots that restores have saved, newest first. */
export async function listRestoreSnapshots(files: FileSystem, dataDir: string): Promise<string[]> {
  return (await files.list(dataDir))
    .filter((name) => RESTORE_SNAPSHOT_FILE.test(name))
    .sort((a, b) => getRestoreSnapshotIndex(b) - getRestoreSnapshotIndex(a));
}

/** Lists the names of all saved snapshots. */
export async function listSavedSnapshots(files: FileSystem, dataDir: string): Promise<string[]> {
  const upgrade = (await files.list(dataDir)).filter((name) => name === UPGRADE_SNAPSHOT_FILE);
  return [...upgrade, ...(await listRestoreSnapshots(files, dataDir))];
}

/** Creates or replaces a file atomically, unless the disk lacks room. Rejects with code `disk`. */
export async function writeSnapshotFile(
  files: FileSystem,
  path: string,
  chunks: AsyncIterable<Uint8Array>,
  signal?: AbortSignal,
): Promise<void> {
  // Each kind of file has one temporary name, so that crashes cannot leave more and more of them.
  const partial = `${path.replace(/-\d+\.snap$/, ".snap")}.partial`;
  const guard = new DiskSpaceGuard({ files, directory: dirname(path) });
  const file = guard.wrap(await files.create(partial));
  try {
    try {
      for await (const chunk of chunks) {
        signal?.throwIfAborted();
        await file.write(chunk);
      }
      await file.sync();
    } finally {
      await file.close();
    }
    await files.rename(partial, path);
  } finally {
    await files.remove(partial);
  }
}

/**
 * Rewrites a saved snapshot under `master`, or as plain text without one. Rejects with code `config`
 * if none of `known` decrypts it, and then leaves it unchanged.
 */
export async function reencryptSavedSnapshot(
  files: FileSystem,
  { dataDir, name }: { readonly dataDir: string; readonly name: string },
  {
    known,
    master,
  }: { readonly known: readonly MasterKey[]; readonly master: MasterKey | undefined },
): Promise<void> {
  const path = join(dataDir, name);
  async function* read(): AsyncGenerator<Uint8Array> {
    const sizeBytes = (await files.size(path)) ?? 0;
    for (let at = 0; at < sizeBytes; at += CHUNK_BYTES) yield files.readAt(path, at, CHUNK_BYTES);
  }
  const plain = decryptBackup(read(), known);
  await writeSnapshotFile(files, path, master ? encryptBackup(plain, master) : plain);
}
