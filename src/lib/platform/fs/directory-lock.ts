import { randomInt, randomUUID } from "node:crypto";
import { open, readdir, rm, stat, writeFile } from "node:fs/promises";
import { createServer, type Server } from "node:net";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { KvorumError } from "../../util/errors.ts";
import { SOCKET_PATH_MAX_BYTES } from "../limits.ts";
import { probeUnixSocket } from "../net/unix-socket.ts";
import {
  formatUnknownIdentity,
  getProcessIdentity,
  isProcessAlive,
} from "../process/process-table.ts";
import { tryReadText } from "./read-text.ts";

/** How long a starting process waits for the previous holder of the data directory lock to exit. */
const LOCK_HOLDER_EXIT_TIMEOUT_MS = 1_000;
/** Poll interval while waiting for the lock holder to exit. */
const LOCK_HOLDER_POLL_INTERVAL_MS = 50;

const LOCK_NAME = "lock";
/**
 * Name of the file that records which directory was locked. If the directory is copied, this file
 * shows that the copied lock does not apply.
 */
const DIRECTORY_ID_NAME = "lock.folder";
/**
 * The lock holder listens on this socket, so that a process in another container can detect that
 * the holder is alive.
 */
const SOCKET_NAME = "lock.socket";
/** Matches the name of a claim file, and captures the identity of its process. */
const CLAIM_PATTERN = /^lock\.claim\.([^.]+)\./;
/** How long a claim is respected if its process is not visible, as in another container. */
const FOREIGN_CLAIM_TIMEOUT_MS = 3_000;
const MAX_CLAIM_ATTEMPTS = 200;

/**
 * Locks a directory by creating a `lock` file with this process's PID, start time and boot ID. A
 * lock that matches no running process is stale and is taken over. A live holder in another PID
 * namespace is detected by connecting to `lock.socket`.
 */
export async function lockDataDirectory(directory: string): Promise<AsyncDisposable> {
  const path = join(directory, LOCK_NAME);
  const directoryId = await getDirectoryId(directory);
  // The store needs no process table: without one, the socket shows that the holder is alive.
  const own = await getProcessIdentity(process.pid).catch(() => formatUnknownIdentity(process.pid));
  const checkUnlocked = async (isAlive: (held: string) => Promise<boolean>): Promise<void> => {
    const held = await tryReadText(path);
    if (!held) return;
    const isCopy =
      ((await tryReadText(join(directory, DIRECTORY_ID_NAME))) ?? directoryId) !== directoryId;
    const holder = `process ${Number.parseInt(held, 10)}`;
    if (!isCopy && (held === own || (await isAlive(held))))
      throw createLockError(directory, `${holder} uses it`);
    if (await isDirectoryLocked(directory))
      throw createLockError(directory, `${holder} of another container uses it`);
  };

  // Wait for an exiting holder first, so that the claim is brief.
  await checkUnlocked(staysAlive);
  await using _claim = await claimDirectory(directory, own);
  await checkUnlocked(isProcessAlive);
  // An unreadable lock may have a live holder, so leave it, and let the exclusive write fail.
  if ((await tryReadText(path)) !== undefined) await rm(path, { force: true });
  await writeFile(join(directory, DIRECTORY_ID_NAME), directoryId);
  await writeFile(path, own, { flag: "wx" });
  return await hold(directory, path, own);
}

/**
 * Waits until the caller is the only one that may inspect and replace the lock file. Each caller
 * creates a claim file and then looks for others, so of two concurrent callers at least one sees
 * the other. That caller removes its claim and retries after a random delay.
 */
async function claimDirectory(directory: string, own: string): Promise<AsyncDisposable> {
  let firstFoundAt = new Map<string, number>();
  for (let attempt = 0; attempt < MAX_CLAIM_ATTEMPTS; attempt++) {
    const ownName = `lock.claim.${own.trim().replaceAll(" ", "_")}.${randomUUID()}`;
    const withdraw = (): Promise<void> => rm(join(directory, ownName), { force: true });
    await writeFile(join(directory, ownName), "");
    const names = await readdir(directory).catch(async (error: unknown) => {
      await withdraw();
      throw error;
    });
    const others = names.filter((name) => name !== ownName && CLAIM_PATTERN.test(name));
    if (others.length === 0) return { [Symbol.asyncDispose]: withdraw };
    await withdraw();

    const now = performance.now();
    firstFoundAt = new Map(others.map((name) => [name, firstFoundAt.get(name) ?? now]));
    for (const [name, since] of firstFoundAt) {
      const identity = `${CLAIM_PATTERN.exec(name)?.[1]?.replaceAll("_", " ")}\n`;
      if (now - since > FOREIGN_CLAIM_TIMEOUT_MS && !(await isProcessAlive(identity)))
        await rm(join(directory, name), { force: true });
    }
    await sleep(randomInt(LOCK_HOLDER_POLL_INTERVAL_MS + attempt));
  }
  throw createLockError(directory, "another process is locking it, and does not finish");
}

function createLockError(directory: string, reason: string): KvorumError {
  return new KvorumError("disk", `Cannot lock data directory "${directory}": ${reason}`);
}

async function hold(directory: string, path: string, own: string): Promise<AsyncDisposable> {
  const server = await listenOnLockSocket(directory);
  return {
    async [Symbol.asyncDispose]() {
      server?.close();
      if ((await tryReadText(path)) === own)
        for (const name of [SOCKET_NAME, DIRECTORY_ID_NAME, LOCK_NAME])
          await rm(join(directory, name), { force: true });
    },
  };
}

/** Returns the device and inode numbers that identify a directory on this host. */
async function getDirectoryId(directory: string): Promise<string> {
  const { dev, ino } = await stat(directory, { bigint: true });
  return `${dev}:${ino}\n`;
}

/**
 * Reports whether the lock holder is still alive after a grace period. The grace period gives a
 * recently killed process time to exit.
 */
async function staysAlive(held: string): Promise<boolean> {
  for (let waitedMs = 0; await isProcessAlive(held); waitedMs += LOCK_HOLDER_POLL_INTERVAL_MS) {
    if (waitedMs >= LOCK_HOLDER_EXIT_TIMEOUT_MS) return true;
    await sleep(LOCK_HOLDER_POLL_INTERVAL_MS);
  }
  return false;
}

async function listenOnLockSocket(directory: string): Promise<Server | undefined> {
  await rm(join(directory, SOCKET_NAME), { force: true });
  const server = createServer((socket) => socket.destroy());
  server.unref();
  return withShortPath(
    directory,
    (path) =>
      new Promise((resolve) =>
        server.once("error", () => resolve(undefined)).listen(path, () => resolve(server)),
      ),
  );
}

/** Reports whether a running process holds the lock, without changing any file. */
export async function isDirectoryLocked(directory: string): Promise<boolean> {
  const failure = await withShortPath(directory, probeUnixSocket);
  // EAGAIN means that the listen queue is full.
  return failure === undefined || failure === "EAGAIN";
}

/**
 * Calls `use` with a socket path that fits the length limit of unix(7), even if the directory's
 * path is long.
 */
async function withShortPath<T>(directory: string, use: (path: string) => Promise<T>): Promise<T> {
  const path = join(directory, SOCKET_NAME);
  if (Buffer.byteLength(path) <= SOCKET_PATH_MAX_BYTES) return use(path);
  await using handle = await open(directory);
  return await use(`/proc/self/fd/${handle.fd}/${SOCKET_NAME}`);
}
