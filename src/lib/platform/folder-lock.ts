import { link, open, readFile, rename, rm, stat, writeFile } from "node:fs/promises";
import { createConnection, createServer, type Server } from "node:net";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { KvorumError } from "../util/errors.ts";
import { codeOf } from "./dial/index.ts";
import { HOLDER_GRACE_MS, HOLDER_POLL_MS, SOCKET_PATH_MAX_BYTES } from "./limits.ts";
import { describeProcess, isAlive } from "./process-identity.ts";

const LOCK_NAME = "lock";
/** Says which folder it lies in: a lock that came along with a copy of its folder holds nothing. */
const PLACE_NAME = "lock.folder";
/** Listened on by the holder: whoever shares the folder reaches it, also from a container that does not see the holder's process. */
const SOCKET_NAME = "lock.socket";
/** Two starters may find the same stale lock; a few rounds settle it. */
const ATTEMPTS = 5;
/** What a file system says that knows no hard links. */
const NO_LINKS = ["EPERM", "ENOTSUP", "EOPNOTSUPP", "ENOSYS", "EMLINK"];

/**
 * Takes a folder for this process by a file `lock` that names it: process id, its start time and the machine's boot id. A holder that was killed leaves the file behind; since its pair of id and start time is gone, the next one takes over. A holder in another pid
 * namespace looks dead by that; it still answers on `lock.socket`.
 */
export async function lockFolder(folder: string): Promise<AsyncDisposable> {
  const path = join(folder, LOCK_NAME);
  const place = await placeOf(folder);
  const own = await describeProcess(process.pid);
  for (let attempt = 0; attempt < ATTEMPTS; attempt++) {
    let held = await readText(path);
    if (held === "") {
      await sleep(HOLDER_POLL_MS); // its maker may be about to write it
      held = await readText(path);
    }
    if (held === undefined) {
      await writeFile(join(folder, PLACE_NAME), place);
      if (await tryCreate(path, own)) return hold(folder, path, own);
      continue;
    }
    const isCopy = ((await readText(join(folder, PLACE_NAME))) ?? place) !== place;
    if (!isCopy && (held === own || (await staysAlive(held)))) {
      throw new KvorumError("disk", `Cannot lock data directory "${folder}": process ${Number.parseInt(held, 10)} uses it`);
    }
    if (await answers(folder)) {
      throw new KvorumError("disk", `Cannot lock data directory "${folder}": process ${Number.parseInt(held, 10)} of another container uses it`);
    }
    await takeAway(path, held);
  }
  throw new KvorumError("disk", `Cannot lock data directory "${folder}": other processes keep taking it`);
}

async function hold(folder: string, path: string, own: string): Promise<AsyncDisposable> {
  const server = await listenIn(folder);
  return {
    async [Symbol.asyncDispose]() {
      server?.close();
      if ((await readText(path)) === own) for (const name of [SOCKET_NAME, PLACE_NAME, LOCK_NAME]) await rm(join(folder, name), { force: true });
    },
  };
}

/** Names a folder among all of this machine. */
async function placeOf(folder: string): Promise<string> {
  const { dev, ino } = await stat(folder, { bigint: true });
  return `${dev}:${ino}\n`;
}

/** Makes the file with its content in one step, so that nobody reads half of it: a link to a file written before. */
async function tryCreate(path: string, own: string): Promise<boolean> {
  const draft = `${path}.${process.pid}`;
  await writeFile(draft, own);
  try {
    await link(draft, path);
    return true;
  } catch (error) {
    if (codeOf(error) === "EEXIST") return false;
    if (NO_LINKS.includes(codeOf(error))) return createInPlace(path, own);
    throw error;
  } finally {
    await rm(draft, { force: true });
  }
}

/** For file systems without links, such as a folder shared with a virtual machine. For a moment the file is empty. */
async function createInPlace(path: string, own: string): Promise<boolean> {
  try {
    await writeFile(path, own, { flag: "wx" });
    return true;
  } catch (error) {
    if (codeOf(error) === "EEXIST") return false;
    throw error;
  }
}

/** Removes a stale lock. Whoever moved away a fresh one by mistake, because another was faster, puts it back. */
async function takeAway(path: string, stale: string): Promise<void> {
  const moved = `${path}.stale.${process.pid}`;
  try {
    await rename(path, moved);
  } catch {
    return; // another one has moved it: the next attempt sees what is there now
  }
  const found = await readText(moved);
  if (found !== undefined && found !== stale) await tryCreate(path, found).catch(() => false); // a third one is there: it will settle with its owner
  await rm(moved, { force: true });
}

/** A process that was killed a moment ago may still be about to end: it is given a little time. */
async function staysAlive(held: string): Promise<boolean> {
  for (let waitedMs = 0; await isAlive(held); waitedMs += HOLDER_POLL_MS) {
    if (waitedMs >= HOLDER_GRACE_MS) return true;
    await sleep(HOLDER_POLL_MS);
  }
  return false;
}

async function listenIn(folder: string): Promise<Server | undefined> {
  await rm(join(folder, SOCKET_NAME), { force: true });
  const server = createServer((socket) => socket.destroy());
  server.unref();
  return withShortPath(folder, (path) => new Promise((resolve) => server.once("error", () => resolve(undefined)).listen(path, () => resolve(server))));
}

function answers(folder: string): Promise<boolean> {
  return withShortPath(
    folder,
    (path) =>
      new Promise((resolve) => {
        const socket = createConnection(path);
        const end = (alive: boolean): void => {
          socket.destroy();
          resolve(alive);
        };
        socket.once("connect", () => end(true)).once("error", (error) => end(codeOf(error) === "EAGAIN")); // its queue is full
      }),
  );
}

/** A path to the socket that is short enough for the system (unix(7)), which data directories need not be. */
async function withShortPath<T>(folder: string, use: (path: string) => Promise<T>): Promise<T> {
  const path = join(folder, SOCKET_NAME);
  if (Buffer.byteLength(path) <= SOCKET_PATH_MAX_BYTES) return use(path);
  const handle = await open(folder);
  try {
    return await use(`/proc/self/fd/${handle.fd}/${SOCKET_NAME}`);
  } finally {
    await handle.close();
  }
}

async function readText(path: string): Promise<string | undefined> {
  try {
    return await readFile(path, "utf8");
  } catch {
    return undefined; // gone, or not to be read: either way there is nothing to learn from it
  }
}
