import {
  access,
  chmod,
  chown,
  constants,
  lstat,
  mkdir,
  open,
  rm,
  stat,
  statfs,
} from "node:fs/promises";
import { freemem, totalmem } from "node:os";
import { dirname, join } from "node:path";
import { getErrorMessage, KvorumError } from "../../util/errors.ts";
import { TimeSlicer } from "../event-loop/time-slicer.ts";
import type { Clock } from "../interfaces.ts";
import type { DirectoryContent, FileRoom, PrivateFileWriter } from "../net/host-interfaces.ts";
import { hasDirectoryContent, replaceDirectoryAtomically } from "./atomic-directory.ts";
import { shareContentsWithGroup } from "./group-sharing.ts";
import { removeTree } from "./remove-tree.ts";

/** Linux `statfs` types of the in-memory file systems tmpfs and ramfs. */
const IN_MEMORY = [0x01021994, 0x858458f6];
/** Lets other users traverse a directory but not list it. */
const TRAVERSE_ONLY_MODE = 0o711;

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
        found === undefined ? await isWritable(parent) : found.isDirectory() && found.uid === uid;
      if (isUsable) return directory;
    }
    return undefined;
  }

  async makeDirectory(path: string, owner: Owner): Promise<void> {
    await withDiskError(path, async () => {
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
    await withDiskError(path, async () => {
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
    return withDiskError(path, () =>
      replaceDirectoryAtomically(path, content, new TimeSlicer(this.#clock)),
    );
  }

  hasContent(path: string, content: DirectoryContent): Promise<boolean> {
    return hasDirectoryContent(path, content, new TimeSlicer(this.#clock));
  }

  async measureRoom(path: string): Promise<readonly FileRoom[]> {
    const stats = await statfs(path).catch(() => undefined);
    if (stats === undefined) return [];
    const { type, bsize, blocks, bavail, files, ffree } = stats;
    const room: FileRoom[] = [
      { resource: "space", path, capacity: blocks * bsize, free: bavail * bsize },
      { resource: "inodes", path, capacity: files, free: ffree },
    ];
    if (IN_MEMORY.includes(type))
      room.push({ resource: "memory", path, capacity: totalmem(), free: freemem() });
    return room.filter(({ capacity }) => capacity > 0);
  }

  async shareWithGroup(directory: string, gid: number, signal: AbortSignal): Promise<boolean> {
    const found = await stat(directory).catch(() => undefined);
    if (found === undefined || process.platform !== "linux") return false;
    await withDiskError(directory, () => shareContentsWithGroup(directory, gid, signal));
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

async function withDiskError(path: string, run: () => Promise<void>): Promise<void> {
  try {
    await run();
  } catch (error) {
    throw new KvorumError("disk", `Cannot write "${path}": ${getErrorMessage(error)}`, {
      cause: error,
    });
  }
}

function isWritable(path: string): Promise<boolean> {
  return access(path, constants.W_OK).then(
    () => true,
    () => false,
  );
}
