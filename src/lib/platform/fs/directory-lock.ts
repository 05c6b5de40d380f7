import { link, open, rename, rm, stat, writeFile } from "node:fs/promises";
import { createServer, type Server } from "node:net";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { KvorumError } from "../../util/errors.ts";
import { getSystemErrorCode } from "../dial/index.ts";
import { SOCKET_PATH_MAX_BYTES } from "../limits.ts";
import { probeUnixSocket } from "../net/unix-socket.ts";
import { getProcessIdentity, isProcessAlive } from "../process/process-table.ts";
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
/** Two starting processes can race for the same stale lock. A few retries resolve that. */
const ATTEMPTS = 5;
/** Error codes of file systems that do not support hard links. */
const NO_LINKS = ["EPERM", "ENOTSUP", "EOPNOTSUPP", "ENOSYS", "EMLINK"];

/**
 * Locks a directory by creating a `lock` file with this process's PID, start time and boot ID. A
 * lock that matches no running process is stale and is taken over. A live holder in another PID
 * namespace is detected by connecting to `lock.socket`.
 */
export async function lockDataDirectory(directory: string): Promise<AsyncDisposable> {
  const path = join(directory, LOCK_NAME);
  const directoryId = await getDirectoryId(directory);
  const own = await getProcessIdentity(process.pid);
  const lockError = (reason: string): KvorumError =>
    new KvorumError("disk", `Cannot lock data directory "${directory}": ${reason}`);
  for (let attempt = 0; attempt < ATTEMPTS; attempt++) {
    let held = await tryReadText(path);
    if (held === "") {
      // The process that created the lock file may not have written its content yet.
      await sleep(LOCK_HOLDER_POLL_INTERVAL_MS);
      held = await tryReadText(path);
    }
    if (held === undefined) {
      await writeFile(join(directory, DIRECTORY_ID_NAME), directoryId);
      if (await tryCreate(path, own)) return hold(directory, path, own);
      continue;
    }
    const isCopy =
      ((await tryReadText(join(directory, DIRECTORY_ID_NAME))) ?? directoryId) !== directoryId;
    const holder = `process ${Number.parseInt(held, 10)}`;
    if (!isCopy && (held === own || (await staysAlive(held)))) throw lockError(`${holder} uses it`);
    if (await isHolderListening(directory))
      throw lockError(`${holder} of another container uses it`);
    await removeStaleLock(path, held);
  }
  throw lockError("other processes keep taking it");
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
 * Creates the lock file atomically by hard-linking a temporary file. Returns false if it already
 * exists.
 */
async function tryCreate(path: string, own: string): Promise<boolean> {
  const tempPath = `${path}.${process.pid}`;
  await writeFile(tempPath, own);
  try {
    await link(tempPath, path);
    return true;
  } catch (error) {
    if (getSystemErrorCode(error) === "EEXIST") return false;
    if (NO_LINKS.includes(getSystemErrorCode(error))) return createInPlace(path, own);
    throw error;
  } finally {
    await rm(tempPath, { force: true });
  }
}

/**
 * Creates the lock file on file systems without hard links, such as VM shared directories. The file
 * is briefly empty.
 */
async function createInPlace(path: string, own: string): Promise<boolean> {
  try {
    await writeFile(path, own, { flag: "wx" });
    return true;
  } catch (error) {
    if (getSystemErrorCode(error) === "EEXIST") return false;
    throw error;
  }
}

/**
 * Removes a stale lock file. If another process has just replaced the file with a valid lock, that
 * lock is put back.
 */
async function removeStaleLock(path: string, stale: string): Promise<void> {
  const moved = `${path}.stale.${process.pid}`;
  try {
    await rename(path, moved);
  } catch {
    return; // Another process moved the lock file first, so let the caller retry.
  }
  const found = await tryReadText(moved);
  // If the moved file was another process's valid lock, put it back. This fails if a third process
  // has created a lock in the meantime.
  if (found !== undefined && found !== stale) await tryCreate(path, found).catch(() => false);
  await rm(moved, { force: true });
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

async function isHolderListening(directory: string): Promise<boolean> {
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
