import { opendir, realpath, stat } from "node:fs/promises";
import { basename, dirname, join } from "node:path";
import { getSystemErrorCode } from "../../util/errors.ts";
import type { DirectoryState } from "../interfaces.ts";

/** The entries that a new file system or a new Git checkout puts into an empty directory. */
const PLACEHOLDER_NAMES: ReadonlySet<string> = new Set(["lost+found", ".gitkeep"]);

export async function inspectDirectory(path: string): Promise<DirectoryState> {
  const realPath = await resolveLinks(path);
  try {
    for await (const { name } of await opendir(path))
      if (!PLACEHOLDER_NAMES.has(name)) return { realPath, contents: "data" };
    return { realPath, contents: "empty", inode: (await stat(path, { bigint: true })).ino };
  } catch (error) {
    return { realPath, contents: getSystemErrorCode(error) === "ENOENT" ? "absent" : "data" };
  }
}

/** Resolves the symbolic links in the part of a path that this process can reach. */
function resolveLinks(path: string): Promise<string> {
  return realpath(path).catch(async () => join(await resolveLinks(dirname(path)), basename(path)));
}
