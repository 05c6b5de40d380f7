import { createWriteStream } from "node:fs";
import { open, realpath, rename, rm, stat } from "node:fs/promises";
import type { Writable } from "node:stream";

/**
 * Replaces a file only once `write` has succeeded. Writes directly to a device or a pipe, and
 * follows the links in `/dev`, because a rename would replace `/dev/null` or `/dev/stdout` itself.
 */
export async function writeOutputFile(
  path: string,
  write: (file: Writable) => Promise<void>,
): Promise<void> {
  const existing = await stat(path).catch(() => undefined);
  if (existing?.isFile() === false) return write(createWriteStream(path));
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
