import { randomUUID } from "node:crypto";
import { rename, writeFile } from "node:fs/promises";
import { toFileError } from "../lib/util/file-error.ts";

/**
 * Writes a file atomically with owner-only permissions. Rejects with `FileError`.
 *
 * Importing the package `atomically` 2.1 would install handlers that raise each termination signal
 * again, so a command that shuts down gracefully would see one Ctrl-C as two.
 */
export async function writePrivateFile(path: string, text: string): Promise<void> {
  const temporary = `${path}.${randomUUID()}.tmp`;
  try {
    await writeFile(temporary, text, { mode: 0o600, flag: "wx", flush: true });
    await rename(temporary, path);
  } catch (error) {
    throw toFileError(error, "write", path);
  }
}
