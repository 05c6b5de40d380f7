import { createHash } from "node:crypto";
import { BadRequestError } from "../../util/errors.ts";
import { formatUuid } from "../../util/uuid.ts";
import { readTextOrEmpty } from "../fs/read-text.ts";
import type { UserAccount, UserDatabase } from "../net/host-interfaces.ts";

/** Looks up local users and groups in /etc/passwd and /etc/group. */
export class PasswdUserDatabase implements UserDatabase {
  async ownNames(): Promise<readonly string[] | undefined> {
    const [uid, gid] = [String(process.getuid?.()), String(process.getgid?.())];
    if (uid === "0") return undefined;
    const aliases = async (path: string, id: string): Promise<readonly string[]> => {
      const entries = (await readEntries(path)).filter((fields) => fields[2] === id);
      return [id, ...entries.map(([name = ""]) => name)];
    };
    const [users, groups] = await Promise.all([
      aliases("/etc/passwd", uid),
      aliases("/etc/group", gid),
    ]);
    return users.flatMap((user) => [user, ...groups.map((group) => `${user}:${group}`)]);
  }

  async find(user: string, groups: readonly string[]): Promise<UserAccount> {
    const [users = [], all = []] = await Promise.all(
      ["/etc/passwd", "/etc/group"].map(readEntries),
    );
    const [name = "", groupName] = user.split(/:(.*)/s);
    const known =
      users.find((fields) => fields[0] === name) ?? users.find((fields) => fields[2] === name);
    const uid = known === undefined ? parseNumericId(name, "user", "passwd") : Number(known[2]);
    const groupId = (group: string): number => {
      const found = all.find((fields) => fields[0] === group);
      return found === undefined ? parseNumericId(group, "group", "group") : Number(found[2]);
    };
    const own = all
      .filter(([, , , members = ""]) => known && members.split(",").includes(known[0] ?? ""))
      .map((fields) => Number(fields[2]));
    return {
      uid,
      gid: groupName === undefined ? Number(known?.[3] ?? defaultGroup(uid)) : groupId(groupName),
      groups: [...new Set([...own, ...groups.map(groupId)])],
      name: known?.[0] ?? name,
      home: known?.[5] || "/",
    };
  }
}

/**
 * Returns the GID for a user that has no passwd entry. The agent's own user gets the agent's group,
 * and any other user gets `nogroup`. Docker would use group 0, but that group is privileged on the
 * host.
 */
function defaultGroup(uid: number): number {
  const nogroup = 65_534;
  return uid === process.getuid?.() ? (process.getgid?.() ?? nogroup) : nogroup;
}

/**
 * Parses a numeric user or group ID, which is valid without a passwd or group entry. Throws if the
 * text is not numeric.
 */
function parseNumericId(text: string, what: "user" | "group", file: string): number {
  if (/^\d{1,10}$/.test(text)) return Number(text);
  throw new BadRequestError(`unable to find ${what} ${text}: no matching entries in ${file} file`);
}

async function readEntries(path: string): Promise<readonly (readonly string[])[]> {
  // Numeric IDs still work if the file is missing.
  const text = await readTextOrEmpty(path);
  return text.split("\n").map((line) => line.split(":"));
}

/** Returns a UUID that is always the same for the same seed. */
export function deriveUid(seed: string): string {
  return formatUuid(createHash("sha256").update(seed).digest());
}
