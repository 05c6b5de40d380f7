import { execFile } from "node:child_process";
import { opendir, readdir, readlink, realpath, stat } from "node:fs/promises";
import { basename, dirname, join, resolve } from "node:path";
import { promisify } from "node:util";
import { getSystemErrorCode } from "../../util/errors.ts";
import type { DirectoryState, HostDisks } from "../interfaces.ts";

const UUID_DIRECTORY = "/dev/disk/by-uuid";
const STAT_TIMEOUT_MS = 5_000;
/** Ends a loop of symbolic links. */
const MAX_LINKS = 4;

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

/** Resolves the symbolic links in the accessible part of a path, even those without a target. */
async function resolveLinks(path: string, remainingLinks = MAX_LINKS): Promise<string> {
  const realPath = await realpath(path).catch(() => undefined);
  if (realPath !== undefined) return realPath;
  const parent = await resolveLinks(dirname(path), remainingLinks);
  const file = join(parent, basename(path));
  const target = remainingLinks > 0 ? await readlink(file).catch(() => undefined) : undefined;
  return target === undefined ? file : resolveLinks(resolve(parent, target), remainingLinks - 1);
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
