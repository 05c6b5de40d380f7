import { lstatSync, rmdirSync, unlinkSync } from "node:fs";
import { readdir } from "node:fs/promises";
import { getSystemErrorCode } from "../../util/errors.ts";
import type { TimeSlicer } from "../event-loop/time-slicer.ts";

/**
 * Removes a file or a directory tree from an in-memory file system. A missing path is not an error.
 * Node's recursive `rm` would queue all entries in the thread pool at once, ahead of the writes of
 * the Raft log.
 */
export async function removeTree(path: string | Buffer, slicer: TimeSlicer): Promise<void> {
  await slicer.next();
  try {
    if (!lstatSync(path).isDirectory()) return unlinkSync(path);
    const prefix = Buffer.concat([Buffer.from(path), Buffer.from("/")]);
    // A file name need not be valid UTF-8, and Latin-1 preserves its bytes.
    for (const name of await readdir(path, "latin1"))
      await removeTree(Buffer.concat([prefix, Buffer.from(name, "latin1")]), slicer);
    rmdirSync(path);
  } catch (error) {
    if (getSystemErrorCode(error) !== "ENOENT") throw error;
  }
}
