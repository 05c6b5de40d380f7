import {
  chmod,
  type FileHandle,
  mkdir,
  open,
  readdir,
  readFile,
  rename,
  rm,
  stat,
  statfs,
} from "node:fs/promises";
import { dirname, resolve } from "node:path";
import { getSystemErrorCode, KvorumError, wrapError } from "../../util/errors.ts";
import type { DiskSpace, FileSystem, FileWriter } from "../interfaces.ts";
import { getBlockBytes } from "./block-size.ts";
import { lockDataDirectory } from "./directory-lock.ts";

/**
 * Only the owner may access the agent's files, because they hold keys, tokens and stored values.
 */
const PRIVATE_FILE_MODE = 0o600;
const PRIVATE_DIRECTORY_MODE = 0o700;
/** The parent of a data directory may be unreadable, or on a read-only file system. */
const UNSYNCABLE_CODES: ReadonlySet<unknown> = new Set(["EACCES", "EPERM", "EINVAL", "EROFS"]);

/** The local file system. Failures have code `disk` and include the path. */
export class LocalFileSystem implements FileSystem {
  async read(path: string): Promise<Buffer | undefined> {
    return withDiskError("read", path, () => unlessMissing(readFile(path)));
  }

  async readAt(path: string, offset: number, length: number): Promise<Buffer> {
    return withDiskError("read", path, async () => {
      await using file = await open(path, "r");
      return await readFully(file, offset, length);
    });
  }

  async size(path: string): Promise<number | undefined> {
    return withDiskError("stat", path, async () => (await unlessMissing(stat(path)))?.size);
  }

  space(path: string): Promise<DiskSpace | undefined> {
    return measureDiskSpace(path);
  }

  async create(path: string): Promise<FileWriter> {
    const file = await withDiskError("create", path, () => open(path, "w", PRIVATE_FILE_MODE));
    return {
      write: (bytes) => withDiskError("write", path, () => writeFully(file, bytes)),
      sync: () => withDiskError("sync", path, () => file.sync()),
      close: () => withDiskError("close", path, () => file.close()),
    };
  }

  async replace(path: string, content: Uint8Array): Promise<void> {
    const temporary = `${path}.tmp`;
    const writer = await this.create(temporary);
    try {
      await writer.write(content);
      await writer.sync();
    } finally {
      await writer.close();
    }
    await this.rename(temporary, path);
  }

  async rename(from: string, to: string): Promise<void> {
    await withDiskError("rename", from, async () => {
      await rename(from, to);
      await syncDirectory(dirname(to));
    });
  }

  async remove(path: string): Promise<void> {
    await withDiskError("remove", path, async () => {
      await unlessMissing(rm(path, { recursive: true }).then(() => syncDirectory(dirname(path))));
    });
  }

  async makeDirectory(
    path: string,
    { private: isPrivate = false }: { readonly private?: boolean } = {},
  ): Promise<void> {
    await withDiskError("create directory", path, async () => {
      const mode = isPrivate ? PRIVATE_DIRECTORY_MODE : 0o755;
      const first = await mkdir(path, { recursive: true, mode }).catch(async (error: unknown) => {
        if (getSystemErrorCode(error) !== "ENOENT") throw error;
        // Node's recursive form reports ENOENT for a read-only file system. This one has the cause.
        await mkdir(path, { mode });
        return path;
      });
      if (first === undefined && isPrivate) await restrictToOwner(path);
      // Sync an existing directory too. A process that was killed before its sync leaves entries
      // that the caller can see, but that a power loss would still undo.
      await syncUpTo(resolve(path), dirname(resolve(first ?? path)));
    });
  }

  async list(path: string): Promise<readonly string[]> {
    const names = await withDiskError("list", path, () => unlessMissing(readdir(path)));
    return (names ?? []).sort();
  }

  async lock(path: string): Promise<AsyncDisposable> {
    return withDiskError("lock", path, () => lockDataDirectory(path));
  }
}

/**
 * Measures the file system that holds `path`. Returns `undefined` if that is impossible, as on some
 * network file systems. A write then reports any real problem.
 */
export async function measureDiskSpace(path: string): Promise<DiskSpace | undefined> {
  const measured = await Promise.all([stat(path), statfs(path)]).catch(() => undefined);
  if (measured === undefined) return undefined;
  const [{ dev }, stats] = measured;
  const { blocks, bavail, files, ffree } = stats;
  const blockBytes = getBlockBytes(stats, path);
  if (blocks === 0) return undefined;
  return {
    device: dev,
    capacityBytes: blocks * blockBytes,
    freeBytes: bavail * blockBytes,
    ...(files > 0 && ffree >= 0 && { inodes: { total: files, free: ffree } }),
  };
}

async function writeFully(file: FileHandle, bytes: Uint8Array): Promise<void> {
  for (let at = 0; at < bytes.length; ) {
    const { bytesWritten } = await file.write(bytes, at, bytes.length - at);
    at += bytesWritten;
  }
}

/**
 * Removes the group and other permissions that an earlier version left on a directory. Does not
 * change a directory owned by another user.
 */
async function restrictToOwner(path: string): Promise<void> {
  const { mode, uid } = await stat(path);
  if ((mode & 0o077) !== 0 && uid === process.getuid?.())
    await chmod(path, mode & PRIVATE_DIRECTORY_MODE);
}

/** Syncs a directory to make its entries durable. */
async function syncDirectory(path: string): Promise<void> {
  await using directory = await open(path, "r");
  await directory.sync();
}

/** Syncs a directory and its ancestors up to `top`, except those that cannot be synced at all. */
async function syncUpTo(path: string, top: string): Promise<void> {
  await syncDirectory(path).catch((error: unknown) => {
    if (!UNSYNCABLE_CODES.has(getSystemErrorCode(error))) throw error;
  });
  if (path.length > top.length) await syncUpTo(dirname(path), top);
}

async function readFully(file: FileHandle, offset: number, length: number): Promise<Buffer> {
  const bytes = Buffer.allocUnsafe(length);
  let filled = 0;
  while (filled < length) {
    const { bytesRead } = await file.read(bytes, filled, length - filled, offset + filled);
    if (bytesRead === 0) break;
    filled += bytesRead;
  }
  return bytes.subarray(0, filled);
}

/** Resolves with `undefined` if a file operation fails because its path does not exist. */
export async function unlessMissing<T>(work: Promise<T>): Promise<T | undefined> {
  try {
    return await work;
  } catch (error) {
    if (getSystemErrorCode(error) === "ENOENT") return undefined;
    throw error;
  }
}

export async function withDiskError<T>(
  action: string,
  path: string,
  work: () => Promise<T>,
): Promise<T> {
  try {
    return await work();
  } catch (error) {
    if (error instanceof KvorumError) throw error;
    throw wrapError("disk", `Cannot ${action} "${path}"`, error);
  }
}
