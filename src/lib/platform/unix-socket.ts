import { chmod, chown, lstat, rm } from "node:fs/promises";
import { connect, type Server } from "node:net";
import { KvorumError, messageOf } from "../util/errors.ts";
import { RealAccounts } from "./accounts.ts";
import { codeOf } from "./dial/index.ts";

/** Who may use a socket; empty: as the system makes it. */
export interface SocketAccess {
  /** Name or number. */
  readonly user: string;
  readonly group: string;
  /** In octal digits. */
  readonly mode: string;
}

/**
 * Begins to listen at a path. A socket that a killed process has left there is replaced; one where somebody answers is not. Rejects with `config` when
 * the user or the mode is none, and with the system's error.
 */
export async function listenAtPath(server: Server, path: string, access?: SocketAccess): Promise<void> {
  const settle = access === undefined ? undefined : await settling(access);
  try {
    await open(server, path);
  } catch (error) {
    if (codeOf(error) !== "EADDRINUSE" || !(await isLeftBehind(path))) throw error;
    await rm(path, { force: true });
    await open(server, path);
  }
  await settle?.(path);
}

function open(server: Server, path: string): Promise<void> {
  return new Promise((resolve, reject) => {
    server.once("error", reject);
    server.listen({ path }, () => {
      server.removeListener("error", reject);
      resolve();
    });
  });
}

/** Nobody answers there. */
async function isLeftBehind(path: string): Promise<boolean> {
  if (!(await lstat(path)).isSocket()) return false;
  return new Promise((resolve) => {
    const probe = connect({ path }, () => {
      probe.destroy();
      resolve(false);
    });
    probe.once("error", (error) => resolve(codeOf(error) === "ECONNREFUSED"));
  });
}

/** Looks everything up before anything is opened. */
async function settling({ user, group, mode }: SocketAccess): Promise<(path: string) => Promise<void>> {
  if (!/^[0-7]{0,4}$/.test(mode)) throw new KvorumError("config", `invalid unix_sockets.mode ${JSON.stringify(mode)}: it is no octal number such as 0660`);
  const accounts = new RealAccounts();
  const find = async (key: string, name: string): Promise<{ readonly uid: number; readonly gid: number }> =>
    accounts.find(name, []).catch((error: unknown) => {
      throw new KvorumError("config", `invalid unix_sockets.${key}: ${messageOf(error)}`, { cause: error });
    });
  const uid = user === "" ? -1 : (await find("user", user)).uid;
  const gid = group === "" ? -1 : (await find("group", `0:${group}`)).gid;
  return async (path) => {
    if (uid !== -1 || gid !== -1) await chown(path, uid, gid);
    if (mode !== "") await chmod(path, Number.parseInt(mode, 8));
  };
}
