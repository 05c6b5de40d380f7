import { stat } from "node:fs/promises";
import { KvorumError } from "../../util/errors.ts";

/**
 * Runs `work` as the owner of a directory, so that the owner can use the files that it creates.
 * This changes the effective user of the whole process, so only short-lived commands may call it.
 * Rejects with code `config` if the caller is neither root nor the owner.
 */
export async function runAsDirectoryOwner<T>(
  directory: string,
  work: () => Promise<T>,
): Promise<T> {
  // If the directory is missing or inaccessible, `work` creates it or reports the error.
  const owner = await stat(directory).catch(() => undefined);
  const [uid, gid] = [process.geteuid?.(), process.getegid?.()];
  if (owner === undefined || uid === undefined || gid === undefined || uid === owner.uid)
    return work();
  if (uid !== 0) {
    // If root owns the directory, as is common for mounted volumes, continue as the current user.
    // The directory's group or mode may give that user access.
    if (owner.uid === 0) return work();
    throw new KvorumError(
      "config",
      `"${directory}" belongs to user ${owner.uid}, who could not use the new files. Run this command as that user or as root`,
    );
  }
  process.setegid?.(owner.gid);
  process.seteuid?.(owner.uid);
  try {
    return await work();
  } finally {
    process.seteuid?.(uid);
    process.setegid?.(gid);
  }
}
