import type { Stats } from "node:fs";
import {
  chmod,
  chown,
  constants,
  lstat,
  mkdir,
  open,
  readdir,
  rm,
  stat,
  statfs,
} from "node:fs/promises";
import { freemem, totalmem } from "node:os";
import { dirname, join } from "node:path";
import { TimeSlicer } from "../event-loop/time-slicer.ts";
import type { Clock } from "../interfaces.ts";
import type { DirectoryContent, FileRoom, PrivateFileWriter } from "../net/host-interfaces.ts";
import { hasDirectoryContent, replaceDirectoryAtomically } from "./atomic-directory.ts";
import { getBlockBytes } from "./block-size.ts";
import { unlessMissing, withDiskError } from "./files.ts";
import { canAccess } from "./read-text.ts";
import { removeTree } from "./remove-tree.ts";

/** Linux `statfs` types of the in-memory file systems tmpfs and ramfs. */
const IN_MEMORY = [0x01021994, 0x858458f6];
/** Lets other users traverse a directory but not list it. */
const TRAVERSE_ONLY_MODE = 0o711;

/** Linux's `O_PATH`: refers to a file without opening it, which could block or drive a device. */
const O_PATH = 0o10000000;
const SET_GROUP_ID = 0o2000;
const FILE_MODE = 0o660;
const DIRECTORY_MODE = 0o770 | SET_GROUP_ID;

interface Owner {
  readonly uid: number;
  readonly gid: number;
}

/** Writes local files with a specific owner and mode. */
export class LocalPrivateFileWriter implements PrivateFileWriter {
  readonly fixedOwner =
    process.getuid?.() === 0
      ? undefined
      : { uid: process.getuid?.() ?? -1, gid: process.getgid?.() ?? -1 };
  readonly #clock: Clock;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  async createMemoryDirectory(name: string): Promise<string | undefined> {
    const uid = process.getuid?.() ?? 0;
    for (const parent of [
      process.env["XDG_RUNTIME_DIR"],
      uid === 0 ? "/run" : undefined,
      "/dev/shm",
    ]) {
      if (parent === undefined || parent === "" || !(await isInMemory(parent))) continue;
      const directory = join(parent, name);
      // Only check the directory here. It is created by the first write, which may already be in
      // progress.
      const found = await lstat(directory).catch(() => undefined);
      const isUsable =
        found === undefined
          ? await canAccess(parent, constants.W_OK)
          : found.isDirectory() && found.uid === uid;
      if (isUsable) return directory;
    }
    return undefined;
  }

  async makeDirectory(path: string, owner: Owner): Promise<void> {
    await withDiskError("write", path, async () => {
      await mkdir(dirname(path), { recursive: true, mode: TRAVERSE_ONLY_MODE });
      await mkdir(path, { recursive: true, mode: 0o700 });
      await ensureOwner(path, owner);
      await chmod(path, 0o700);
    });
  }

  async write(
    path: string,
    content: Uint8Array,
    { mode, ...owner }: Owner & { readonly mode: number },
  ): Promise<void> {
    await withDiskError("write", path, async () => {
      await mkdir(dirname(path), { recursive: true, mode: TRAVERSE_ONLY_MODE });
      // Remove the old file first. It may be read-only, and only root could then open it for
      // writing.
      if (this.fixedOwner !== undefined) await rm(path, { force: true });
      // Overwrite an existing file in place, because a container may already have it mounted.
      await using file = await open(path, "w", 0o600);
      await file.writeFile(content);
      await ensureOwner(path, owner);
      await chmod(path, mode);
    });
  }

  replaceDirectory(path: string, content: DirectoryContent): Promise<void> {
    return withDiskError("write", path, () =>
      replaceDirectoryAtomically(path, content, new TimeSlicer(this.#clock)),
    );
  }

  hasContent(path: string, content: DirectoryContent): Promise<boolean> {
    return hasDirectoryContent(path, content, new TimeSlicer(this.#clock));
  }

  async measureRoom(path: string): Promise<readonly FileRoom[]> {
    const stats = await statfs(path).catch(() => undefined);
    if (stats === undefined) return [];
    const { type, blocks, bavail, files, ffree } = stats;
    const blockBytes = getBlockBytes(stats, path);
    const room: FileRoom[] = [
      { resource: "space", path, capacity: blocks * blockBytes, free: bavail * blockBytes },
      { resource: "inodes", path, capacity: files, free: ffree },
    ];
    if (IN_MEMORY.includes(type))
      room.push({ resource: "memory", path, capacity: totalmem(), free: freemem() });
    return room.filter(({ capacity }) => capacity > 0);
  }

  async shareWithGroup(directory: string, gid: number, signal: AbortSignal): Promise<boolean> {
    const found = await stat(directory).catch(() => undefined);
    if (found === undefined || process.platform !== "linux") return false;
    await withDiskError("write", directory, () => shareContentsWithGroup(directory, gid, signal));
    return true;
  }

  async remove(path: string): Promise<void> {
    if (await isInMemory(path)) await removeTree(path, new TimeSlicer(this.#clock));
    else await rm(path, { recursive: true, force: true });
  }
}

async function isInMemory(directory: string): Promise<boolean> {
  try {
    return IN_MEMORY.includes((await statfs(directory)).type);
  } catch {
    return false; // The directory does not exist.
  }
}

/** Changes the owner only if it differs, because `chown` needs privileges. */
async function ensureOwner(path: string, { uid, gid }: Owner): Promise<void> {
  const now = await stat(path);
  if ((uid !== -1 && uid !== now.uid) || (gid !== -1 && gid !== now.gid))
    await chown(path, uid, gid);
}

/**
 * Gives a group read and write access to everything below a directory, on Linux. It follows no
 * symbolic link and enters no other mount, even if a container changes the tree meanwhile, because
 * it reaches each file through the descriptor of its parent.
 */
async function shareContentsWithGroup(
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
    await unlessMissing(shareEntry(Buffer.concat([parent, name]), walk));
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
