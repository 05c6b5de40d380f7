import { once } from "node:events";
import { statSync } from "node:fs";
import { chmod, chown, lstat, rm } from "node:fs/promises";
import { connect, type Server } from "node:net";
import { KvorumError, wrapError } from "../../util/errors.ts";
import { getSystemErrorCode } from "../dial/index.ts";
import { PasswdUserDatabase } from "../process/accounts.ts";
import type { UserAccount } from "./host-interfaces.ts";

/** Ownership and mode of a Unix socket. Empty fields keep the system defaults. */
export interface UnixSocketPermissions {
  /** User name or numeric ID. */
  readonly user: string;
  readonly group: string;
  /** File mode in octal. */
  readonly mode: string;
}

/**
 * Listens on a Unix socket path. Replaces a stale socket left by a killed process, but not one that
 * is in use. Rejects with code `config` for an invalid user, group or mode, and otherwise with the
 * system error.
 */
export async function listenOnUnixSocket(
  server: Server,
  path: string,
  access?: UnixSocketPermissions,
): Promise<void> {
  const applyAccess = access === undefined ? undefined : await prepareAccess(access);
  try {
    await once(server.listen({ path }), "listening");
  } catch (error) {
    if (getSystemErrorCode(error) !== "EADDRINUSE" || !(await isStaleSocket(path))) throw error;
    await rm(path, { force: true });
    await once(server.listen({ path }), "listening");
  }
  await applyAccess?.(path);
}

/** Returns whether nothing exists at a socket's path. Much cheaper than a failed connection. */
export function isSocketMissing(path: string): boolean {
  try {
    return statSync(path, { throwIfNoEntry: false }) === undefined;
  } catch {
    return false; // Connecting reports the cause, such as a missing permission.
  }
}

/** Reports whether the path is a socket without a listener. */
async function isStaleSocket(path: string): Promise<boolean> {
  return (await lstat(path)).isSocket() && (await probeUnixSocket(path)) === "ECONNREFUSED";
}

/** Connects and disconnects. Returns the system's error code, or `undefined` on success. */
export async function probeUnixSocket(path: string): Promise<string | undefined> {
  const probe = connect({ path });
  const failure = await once(probe, "connect").then(() => undefined, getSystemErrorCode);
  probe.destroy();
  return failure;
}

/**
 * Validates the socket's user, group and mode before the socket is opened. Returns a function that
 * applies these settings to the socket file.
 */
async function prepareAccess({
  user,
  group,
  mode,
}: UnixSocketPermissions): Promise<(path: string) => Promise<void>> {
  if (!/^[0-7]{0,4}$/.test(mode))
    throw new KvorumError(
      "config",
      `invalid unix_sockets.mode ${JSON.stringify(mode)}: expected an octal number such as 0660`,
    );
  const accounts = new PasswdUserDatabase();
  const find = (key: string, name: string): Promise<UserAccount> =>
    accounts.find(name, []).catch((error: unknown) => {
      throw wrapError("config", `invalid unix_sockets.${key}`, error);
    });
  const uid = user === "" ? -1 : (await find("user", user)).uid;
  const gid = group === "" ? -1 : (await find("group", `0:${group}`)).gid;
  return async (path) => {
    if (uid !== -1 || gid !== -1) await chown(path, uid, gid);
    if (mode !== "") await chmod(path, Number.parseInt(mode, 8));
  };
}
