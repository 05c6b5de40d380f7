import { chmod, chown, lstat, mkdir, open, rm, rmdir, stat, statfs } from "node:fs/promises";
import { dirname, join } from "node:path";
import { KvorumError, messageOf } from "../util/errors.ts";
import type { PrivateFiles } from "./outside-ports.ts";

/** Kinds of file systems that live in memory alone: tmpfs and ramfs. Linux, `statfs`. */
const IN_MEMORY = [0x01021994, 0x858458f6];
/** Others may pass through such a folder, and see nothing of it. */
const PASSAGE = 0o711;

interface Owner {
  readonly uid: number;
  readonly gid: number;
}

/** Files of this machine with owner and mode. */
export class RealPrivateFiles implements PrivateFiles {
  readonly fixedOwner = process.getuid?.() === 0 ? undefined : { uid: process.getuid?.() ?? -1, gid: process.getgid?.() ?? -1 };

  async memoryFolder(name: string): Promise<string | undefined> {
    const uid = process.getuid?.() ?? 0;
    for (const above of [process.env["XDG_RUNTIME_DIR"], uid === 0 ? "/run" : undefined, "/dev/shm"]) {
      if (above === undefined || above === "" || !(await isInMemory(above))) continue;
      const folder = join(above, name);
      try {
        await mkdir(folder, { recursive: true, mode: PASSAGE });
        const found = await lstat(folder);
        if (!found.isDirectory() || found.uid !== uid) continue;
        await rmdir(folder).catch(() => undefined); // it has files, or comes back with the first one
        return folder;
      } catch {
        // another user's, or none that may be written: the next one
      }
    }
    return undefined;
  }

  async makeFolder(path: string, owner: Owner): Promise<void> {
    await attempt(path, async () => {
      await mkdir(dirname(path), { recursive: true, mode: PASSAGE });
      await mkdir(path, { recursive: true, mode: 0o700 });
      await give(path, owner);
      await chmod(path, 0o700);
    });
  }

  async write(path: string, content: Uint8Array, { mode, ...owner }: Owner & { readonly mode: number }): Promise<void> {
    await attempt(path, async () => {
      await mkdir(dirname(path), { recursive: true, mode: PASSAGE });
      // Without root, a read-only file from an earlier attempt cannot be opened for writing.
      if (this.fixedOwner !== undefined) await rm(path, { force: true });
      // The same file as before, where there is one: a container may have it already.
      await using file = await open(path, "w", 0o600);
      await file.writeFile(content);
      await give(path, owner);
      await chmod(path, mode);
    });
  }

  async remove(path: string): Promise<void> {
    await rm(path, { recursive: true, force: true });
  }
}

async function isInMemory(folder: string): Promise<boolean> {
  try {
    return IN_MEMORY.includes((await statfs(folder)).type);
  } catch {
    return false; // not there
  }
}

/** Whose it is already needs no right to give things away. */
async function give(path: string, { uid, gid }: Owner): Promise<void> {
  const now = await stat(path);
  if ((uid !== -1 && uid !== now.uid) || (gid !== -1 && gid !== now.gid)) await chown(path, uid, gid);
}

async function attempt(path: string, run: () => Promise<void>): Promise<void> {
  try {
    await run();
  } catch (error) {
    throw new KvorumError("disk", `Cannot write "${path}": ${messageOf(error)}`, { cause: error });
  }
}
