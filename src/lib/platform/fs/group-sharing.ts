import type { Stats } from "node:fs";
import { chmod, chown, constants, lstat, open, readdir } from "node:fs/promises";

/** Linux's `O_PATH`: refers to a file without opening it, which could block or drive a device. */
const O_PATH = 0o10000000;
const SET_GROUP_ID = 0o2000;
const FILE_MODE = 0o660;
const DIRECTORY_MODE = 0o770 | SET_GROUP_ID;

/**
 * Gives a group read and write access to everything below a directory, on Linux. It follows no
 * symbolic link and enters no other mount, even if a container changes the tree meanwhile, because
 * it reaches each file through the descriptor of its parent.
 */
export async function shareContentsWithGroup(
  directory: string,
  gid: number,
  signal: AbortSignal,
): Promise<void> {
  await using root = await open(directory, O_PATH | constants.O_DIRECTORY);
  await shareEntries(root.fd, { gid, device: (await root.stat()).dev, signal });
}

interface Walk {
  readonly gid: number;
  readonly device: number;
  readonly signal: AbortSignal;
}

async function shareEntries(fd: number, walk: Walk): Promise<void> {
  const parent = Buffer.from(`/proc/self/fd/${fd}/`);
  // A file name need not be valid UTF-8.
  for (const name of await readdir(parent, { encoding: "buffer" })) {
    walk.signal.throwIfAborted();
    try {
      await shareEntry(Buffer.concat([parent, name]), walk);
    } catch (error) {
      if (!(error instanceof Error && "code" in error && error.code === "ENOENT")) throw error;
    }
  }
}

async function shareEntry(path: Buffer, walk: Walk): Promise<void> {
  const listed = await lstat(path);
  if (!listed.isDirectory() && isShared(listed, walk.gid)) return;
  await using entry = await open(path, O_PATH | constants.O_NOFOLLOW);
  const stats = await entry.stat();
  if (stats.isSymbolicLink() || stats.dev !== walk.device) return;
  if (stats.isDirectory()) await shareEntries(entry.fd, walk);
  if (isShared(stats, walk.gid)) return;
  const pinned = `/proc/self/fd/${entry.fd}`;
  await chown(pinned, -1, walk.gid);
  // A set-group-ID program must not gain the rights of the new group.
  await chmod(pinned, (stats.mode & 0o7777 & ~SET_GROUP_ID) | getSharedMode(stats));
}

function isShared(stats: Stats, gid: number): boolean {
  return stats.gid === gid && (stats.mode & getSharedMode(stats)) === getSharedMode(stats);
}

function getSharedMode(stats: Stats): number {
  return stats.isDirectory() ? DIRECTORY_MODE : FILE_MODE;
}
