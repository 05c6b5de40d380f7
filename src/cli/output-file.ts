import { randomUUID } from "node:crypto";
import type { Stats } from "node:fs";
import {
  chmod,
  type FileHandle,
  link,
  mkdir,
  mkdtemp,
  open,
  readdir,
  readFile,
  readlink,
  realpath,
  rename,
  rm,
  stat,
  symlink,
  writeFile,
} from "node:fs/promises";
import { tmpdir } from "node:os";
import { basename, dirname, join, resolve, sep } from "node:path";
import type { Writable } from "node:stream";
import { pipeline } from "node:stream/promises";
import { getSystemErrorCode } from "../lib/util/errors.ts";
import { FileError, toFileError } from "../lib/util/file-error.ts";

const PRIVATE_MODE = 0o600;
const PERMISSION_BITS = 0o7777;
const ACCESS_BITS = 0o777;
const GROUP_BITS = 0o070;
/** Tells `chown` to leave the user or the group as it is. */
const SAME_ID = -1;

/**
 * Replaces a file only once `write` has succeeded. Writes directly to a device or a pipe, and
 * follows the links in `/dev`, because a rename would replace `/dev/null` or `/dev/stdout` itself.
 *
 * Importing the package `atomically` 2.1 would install handlers that raise each termination signal
 * again, so a command that shuts down gracefully would see one Ctrl-C as two.
 */
export async function writeOutputFile(
  path: string,
  write: (file: Writable) => Promise<void>,
): Promise<void> {
  const existing = await stat(path).catch(() => undefined);
  if (existing?.isFile() === false) return write((await open(path, "w")).createWriteStream());
  const target = existing !== undefined && path.startsWith("/dev/") ? await realpath(path) : path;
  const temporary = `${target}.partial${process.pid}`;
  try {
    // Open the file first, so that a wrong path fails before `write` has any effect.
    const file = await open(temporary, "wx", 0o600);
    await write(file.createWriteStream({ flush: true }));
    await rename(temporary, target);
  } finally {
    await rm(temporary, { force: true });
  }
}

/** Writes files by their relative paths to a new or empty folder. Rejects with `FileError`. */
export async function writeOutputFolder(
  folder: string,
  files: ReadonlyMap<string, Buffer>,
): Promise<void> {
  let path = folder;
  try {
    await mkdir(folder, { recursive: true, mode: 0o700 });
    if ((await readdir(folder)).length > 0) throw new FileError("the folder is not empty");
    for (const [name, content] of files) {
      path = join(folder, name);
      await mkdir(dirname(path), { recursive: true });
      await writeFile(path, content, { flag: "wx", mode: 0o600 });
    }
  } catch (error) {
    throw toFileError(error, "write", path);
  }
}

/** Writes a file atomically, and creates its folder. Rejects with `FileError`. */
export async function writeStateFile(path: string, chunks: Iterable<string>): Promise<void> {
  try {
    await mkdir(dirname(path), { recursive: true, mode: 0o700 });
    await writeOutputFile(path, (file) => pipeline(chunks, file));
  } catch (error) {
    throw toFileError(error, "write", path);
  }
}

/** Deletes a folder with its contents, if it exists. Rejects with `FileError`. */
export async function removeStateFolder(path: string): Promise<void> {
  try {
    await rm(path, { recursive: true, force: true });
  } catch (error) {
    throw toFileError(error, "remove", path);
  }
}

/** A complete file beside its destination. Disposal removes it unless it has been swapped in. */
export interface StagedFile extends AsyncDisposable {
  readonly path: string;
  /** What the user may not expect of the new file's access. */
  readonly surprise: "private" | "other-owner" | undefined;
  /** Returns the content that the file will replace, which is empty for a new file. */
  readPrevious(): Promise<Buffer>;
  swap(): Promise<void>;
}

/** How to write a file. A mode or an owner that is not set is that of the current file. */
export interface FileOptions {
  readonly mode?: number | undefined;
  readonly uid?: number | undefined;
  readonly gid?: number | undefined;
  /** Whether the previous version stays as `NAME.bak`. */
  readonly keepsBackup?: boolean;
  /** Whether a missing folder is an error. By default, it is created. */
  readonly needsFolder?: boolean;
}

/**
 * Writes the next version of a file. Returns `undefined` if the file already has that content and
 * owner. Rejects with `FileError`.
 */
export async function stageFile(
  destination: string,
  content: Buffer,
  options: FileOptions,
): Promise<StagedFile | undefined> {
  return withFileErrors(destination, async () => {
    const { mode, uid, gid } = options;
    const target = await followLinks(destination);
    const old = await stat(target).catch(ignoreMissing);
    if (old?.isFile() === false) throw new FileError(`${destination} is not a regular file`);
    const hasOwner = (uid ?? old?.uid) === old?.uid && (gid ?? old?.gid) === old?.gid;
    if (hasOwner && old?.size === content.length && content.equals(await readFile(target))) {
      if (mode !== undefined && mode !== (old.mode & PERMISSION_BITS)) await chmod(target, mode);
      return undefined;
    }
    if (!options.needsFolder) await mkdir(dirname(target), { recursive: true });
    // The dot hides it from patterns such as `conf.d/*`, and some checks need its extension.
    const path = join(dirname(target), `.${randomUUID().slice(0, 8)}.${basename(target)}`);
    const remove = (): Promise<void> => rm(path, { force: true });
    const surprise = await writeCopy(path, content, options, old).catch(async (error: unknown) => {
      await remove();
      throw error;
    });
    const swap = (): Promise<void> =>
      withFileErrors(destination, async () => {
        if (options.keepsBackup && old !== undefined) await saveBackup(target);
        await replaceFile(path, target);
      });
    const readPrevious = (): Promise<Buffer> =>
      withFileErrors(destination, async () => (old ? readFile(target) : Buffer.alloc(0)));
    return { path, surprise, readPrevious, swap, [Symbol.asyncDispose]: remove };
  });
}

/** A hard link keeps the mode and the owner, but Linux allows none to another user's file. */
async function saveBackup(target: string): Promise<void> {
  const backup = `${target}.bak`;
  await rm(backup, { force: true });
  if (!(await isPermitted(link(target, backup))))
    await writeFile(backup, await readFile(target), { flag: "wx", mode: PRIVATE_MODE });
}

async function replaceFile(copy: string, target: string): Promise<void> {
  try {
    await rename(copy, target);
  } catch (error) {
    if (getSystemErrorCode(error) !== "EBUSY") throw error;
    throw new FileError(`${target} is a mount point. Mount its directory instead of the file`);
  }
}

/** Returns the file to replace. A link stays a link, even if its target does not exist yet. */
async function followLinks(path: string): Promise<string> {
  const existing = await realpath(path).catch(ignoreMissing);
  if (existing !== undefined) return existing;
  const target = await readlink(path).catch(ignoreMissing);
  return target === undefined ? resolve(path) : followLinks(resolve(dirname(path), target));
}

async function writeCopy(
  path: string,
  content: Buffer,
  options: FileOptions,
  old: Stats | undefined,
): Promise<StagedFile["surprise"]> {
  const file = await open(path, "wx", PRIVATE_MODE);
  try {
    await file.writeFile(content);
    const surprise = await setAccess(file, options, old);
    await file.sync();
    return surprise;
  } finally {
    await file.close();
  }
}

async function setAccess(
  file: FileHandle,
  { mode, uid, gid }: FileOptions,
  old: Stats | undefined,
): Promise<StagedFile["surprise"]> {
  if (uid !== undefined || gid !== undefined) await file.chown(uid ?? SAME_ID, gid ?? SAME_ID);
  if (old === undefined) {
    await file.chmod(mode ?? PRIVATE_MODE);
    return mode === undefined ? "private" : undefined;
  }
  const own = await file.stat();
  const hasUser =
    uid !== undefined || own.uid === old.uid || (await isPermitted(file.chown(old.uid, SAME_ID)));
  const hasGroup =
    gid !== undefined || own.gid === old.gid || (await isPermitted(file.chown(SAME_ID, old.gid)));
  // Another group must get no more than its members had as other users.
  const groupBits = old.mode & GROUP_BITS & (hasGroup ? GROUP_BITS : old.mode << 3);
  const keptBits = (hasUser && hasGroup ? PERMISSION_BITS : ACCESS_BITS) & ~GROUP_BITS;
  await file.chmod(mode ?? (old.mode & keptBits) | groupBits);
  return hasUser && hasGroup ? undefined : "other-owner";
}

async function isPermitted(call: Promise<void>): Promise<boolean> {
  try {
    await call;
    return true;
  } catch (error) {
    // A user namespace reports an ID that it does not map as invalid.
    if (!["EPERM", "EINVAL"].includes(getSystemErrorCode(error))) throw error;
    return false;
  }
}

async function withFileErrors<T>(path: string, run: () => Promise<T>): Promise<T> {
  try {
    return await run();
  } catch (error) {
    throw error instanceof FileError ? error : toFileError(error, "write", path);
  }
}

function ignoreMissing(error: unknown): undefined {
  if (getSystemErrorCode(error) !== "ENOENT") throw error;
  return undefined;
}

/** A temporary tree of links that shows the file system as it will be after the swap. */
interface Preview extends AsyncDisposable {
  /** Returns the path of a file within the preview. */
  locate(path: string): string;
}

/** `copies` maps each destination to the file with its next content. Rejects with `FileError`. */
export async function createPreview(copies: ReadonlyMap<string, string>): Promise<Preview> {
  const links = new Map([...copies].map(([path, copy]) => [resolve(path), resolve(copy)]));
  let root: string | undefined;
  // This removes the links, and not their targets.
  const remove = async (): Promise<void> => {
    if (root !== undefined) await rm(root, { recursive: true, force: true });
  };
  try {
    const created = await mkdtemp(join(tmpdir(), "kvorum-check-"));
    root = created;
    await linkFolder(sep, created, links);
    return { locate: (path) => join(created, resolve(path)), [Symbol.asyncDispose]: remove };
  } catch (error) {
    await remove();
    throw toFileError(error, "write", tmpdir());
  }
}

/** Links each entry of a folder, which ends in a separator, and recreates those with a destination. */
async function linkFolder(
  folder: string,
  root: string,
  links: ReadonlyMap<string, string>,
): Promise<void> {
  await mkdir(join(root, folder), { recursive: true });
  const destinations = [...links.keys()].filter((path) => path.startsWith(folder));
  const needed = new Set(destinations.flatMap((path) => path.slice(folder.length).split(sep, 1)));
  for (const name of new Set([...needed, ...(await listIfPermitted(folder))])) {
    const path = folder + name;
    if (needed.has(name) && !links.has(path)) await linkFolder(path + sep, root, links);
    else await symlink(links.get(path) ?? path, join(root, path));
  }
}

/** Returns nothing for a folder that the user may only pass through. */
async function listIfPermitted(folder: string): Promise<readonly string[]> {
  try {
    return await readdir(folder);
  } catch (error) {
    if (getSystemErrorCode(error) !== "EACCES") throw error;
    return [];
  }
}
