import type { Stats } from "node:fs";
import { stat } from "node:fs/promises";
import { KvorumError } from "../../util/errors.ts";

/** Node has this function, but its type declarations lack it. */
interface GroupInitializer {
  initgroups(userId: number, groupId: number): void;
}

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
  const groups = process.getgroups?.() ?? [];
  joinGroupsOf(owner);
  process.setegid?.(owner.gid);
  process.seteuid?.(owner.uid);
  try {
    return await work();
  } finally {
    process.seteuid?.(uid);
    process.setegid?.(gid);
    process.setgroups?.(groups);
  }
}

/** Replaces root's supplementary groups with a user's, which may give access to a key file. */
function joinGroupsOf({ uid, gid }: Stats): void {
  try {
    (process as unknown as GroupInitializer).initgroups(uid, gid);
  } catch {
    // A container's user often has no account, and therefore no further groups.
    process.setgroups?.([gid]);
  }
}
