import { rename, writeFile } from "node:fs/promises";
import { toFileError } from "../../../lib/util/file-error.ts";

/** Writes a file atomically with owner-only permissions. Rejects with `FileError`. */
export async function writePrivateFile(path: string, text: string): Promise<void> {
  const temporary = `${path}.${process.pid}.tmp`;
  try {
    await writeFile(temporary, text, { mode: 0o600 });
    await rename(temporary, path);
  } catch (error) {
    throw toFileError(error, "write", path);
  }
}
