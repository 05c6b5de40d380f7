import { execFile } from "node:child_process";
import { opendir, readdir, realpath, stat } from "node:fs/promises";
import { basename, dirname, join } from "node:path";
import { promisify } from "node:util";
import { getSystemErrorCode } from "../../util/errors.ts";
import type { DirectoryState, HostDisks } from "../interfaces.ts";

const UUID_DIRECTORY = "/dev/disk/by-uuid";
const STAT_TIMEOUT_MS = 5_000;

export const hostDisks: HostDisks = { inspectDirectory, findUuid, readFileSystemId };

async function inspectDirectory(path: string): Promise<DirectoryState> {
  const realPath = await resolveLinks(path);
  try {
    for await (const _entry of await opendir(path)) return { realPath, contents: "data" };
    return { realPath, contents: "empty" };
  } catch (error) {
    if (getSystemErrorCode(error) === "ENOENT") return { realPath, contents: "absent" };
    const exists = (await stat(path).catch(() => undefined)) !== undefined;
    return { realPath, contents: exists ? "data" : "unknown" };
  }
}

/** Resolves the symbolic links in the longest accessible prefix of a path. */
function resolveLinks(path: string): Promise<string> {
  return realpath(path).catch(async () => join(await resolveLinks(dirname(path)), basename(path)));
}

async function findUuid(device: string): Promise<string | undefined> {
  const readNumber = async (path: string): Promise<bigint | undefined> =>
    (await stat(path, { bigint: true }).catch(() => undefined))?.rdev;
  const wanted = await readNumber(device);
  if (!wanted) return undefined;
  for (const uuid of await readdir(UUID_DIRECTORY).catch(() => []))
    if ((await readNumber(join(UUID_DIRECTORY, uuid))) === wanted) return uuid;
  return undefined;
}

/** Runs stat(1), because Node's `statfs` omits the ID. */
async function readFileSystemId(path: string): Promise<string | undefined> {
  const options = { timeout: STAT_TIMEOUT_MS };
  const running = promisify(execFile)("stat", ["-f", "-c", "%i", path], options);
  const id = (await running.catch(() => undefined))?.stdout.trim();
  return id && id !== "0" ? id : undefined;
}
