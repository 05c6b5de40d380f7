import { rename, writeFile } from "node:fs/promises";
import { fileError } from "../../../lib/util/file-error.ts";

/** Writes a file whole, for its owner alone. Rejects with `FileError`. */
export async function writePrivate(path: string, text: string): Promise<void> {
  const temporary = `${path}.${process.pid}.tmp`;
  try {
    await writeFile(temporary, text, { mode: 0o600 });
    await rename(temporary, path);
  } catch (error) {
    throw fileError(error, "write", path);
  }
}
