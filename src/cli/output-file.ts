import { mkdir, open, readdir, realpath, rename, rm, stat, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import type { Writable } from "node:stream";
import { pipeline } from "node:stream/promises";
import { FileError, toFileError } from "../lib/util/file-error.ts";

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
