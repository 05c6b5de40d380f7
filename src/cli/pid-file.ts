import { readFile, rm, writeFile } from "node:fs/promises";
import { toFileError } from "../lib/util/file-error.ts";

/** Disposal removes the file, unless another process has replaced it. Rejects with `FileError`. */
export async function writePidFile(path: string | undefined): Promise<AsyncDisposable | undefined> {
  if (!path) return undefined;
  const pid = String(process.pid);
  await writeFile(path, pid).catch((error: unknown) => {
    throw toFileError(error, "open", path);
  });
  return {
    async [Symbol.asyncDispose]() {
      if ((await readFile(path, "utf8").catch(() => "")) === pid) await rm(path, { force: true });
    },
  };
}
