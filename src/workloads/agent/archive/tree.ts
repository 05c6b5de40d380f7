import { createHash } from "node:crypto";
import {
  type BigIntStats,
  chmodSync,
  closeSync,
  fsyncSync,
  lchownSync,
  lstatSync,
  lutimesSync,
  openSync,
  readdirSync,
  readlinkSync,
} from "node:fs";
import { getSystemErrorCode } from "../../../lib/platform/index.ts";
import { type Attributes, type Entry, resolvePath } from "./entry.ts";
import type { FileCalls } from "./file-calls.ts";
import { formatSeconds, NS_PER_SECOND } from "./tar-header.ts";

/** Starts the name of each top-level directory in which new contents are prepared. */
export const STAGING_PREFIX = ".kvorum-import-";
/** Grants capabilities to a program, much like setuid. */
export const CAPABILITY_XATTR = "security.capability";
/** See `data-id.ts`. */
export const DATA_ID_XATTR = "user.kvorum.data-id";

const GONE_CODES = ["ENOENT", "ENOTDIR", "ELOOP", "EINVAL"];

/** A directory and everything below it. */
export interface Tree {
  readonly root: string;
  readonly calls: FileCalls | undefined;
  /** With userns-remap, the host's IDs of the containers' root. Archives hold container IDs. */
  readonly idOffset: { readonly uid: number; readonly gid: number };
  /** Limits an archive of the tree to this file or directory in the root. */
  readonly start?: string;
}

interface TreeNode {
  /** Relative to the root, and empty for the root itself. */
  readonly path: string;
  readonly stats: BigIntStats;
}

/** Yields the files in sorted order, each directory before its contents. Omits staged imports. */
function* walkTree(root: string, path = ""): Generator<TreeNode> {
  const file = resolvePath(root, path);
  const readStats = (): BigIntStats => lstatSync(file, { bigint: true });
  const stats = path === "" ? readStats() : unlessGone(readStats);
  if (stats === undefined) return;
  yield { path, stats };
  if (!stats.isDirectory()) return;
  for (const name of unlessGone(() => listNames(file)) ?? [])
    if (path !== "") yield* walkTree(root, `${path}/${name}`);
    else if (!name.startsWith(STAGING_PREFIX)) yield* walkTree(root, name);
}

/** Returns `undefined` if a running workload has removed the file, or replaced it with another kind. */
export function unlessGone<T>(read: () => T): T | undefined {
  try {
    return read();
  } catch (error) {
    if (GONE_CODES.includes(getSystemErrorCode(error) ?? "")) return undefined;
    throw error;
  }
}

export function listNames(directory: Buffer | string): readonly string[] {
  return readdirSync(directory, { encoding: "latin1" }).sort();
}

/**
 * Yields the entries that an archive of the tree contains, without their extents. Calls `onSkip`
 * for each file that cannot be copied. Sockets are omitted, because their server creates them.
 */
export function* listEntries(
  tree: Tree,
  onSkip: (path: string) => void,
): Generator<{ readonly entry: Entry; readonly stats: BigIntStats }> {
  /** The first path of each file whose other hard links are still to come. */
  const linked = new Map<string, { readonly path: string; remaining: bigint }>();
  for (const { path, stats } of walkTree(tree.root, tree.start)) {
    const type = getType(stats);
    if (type === undefined) {
      if (!stats.isSocket()) onSkip(path);
      continue;
    }
    const entry = unlessGone((): Entry => {
      const target = type === "symlink" ? readlinkSync(resolvePath(tree.root, path), "latin1") : "";
      return { ...readAttributes(tree, { path, stats }), path, type, target, size: 0, extents: [] };
    });
    if (entry === undefined) continue;
    const inode = `${stats.dev}:${stats.ino}`;
    const first = linked.get(inode);
    if (first !== undefined) {
      if (--first.remaining === 0n) linked.delete(inode);
      yield { entry: { ...entry, type: "link", target: first.path }, stats };
      continue;
    }
    if (type !== "directory" && stats.nlink > 1n)
      linked.set(inode, { path, remaining: stats.nlink - 1n });
    yield { entry: { ...entry, size: type === "file" ? Number(stats.size) : 0 }, stats };
  }
}

function getType(stats: BigIntStats): Entry["type"] | undefined {
  if (stats.isFile()) return "file";
  if (stats.isDirectory()) return "directory";
  if (stats.isSymbolicLink()) return "symlink";
  return stats.isFIFO() ? "fifo" : undefined;
}

/** Returns a digest that changes when a file of the tree is written, created or removed. */
export function digestChangeTimes({ root, start }: Tree): string {
  const hash = createHash("sha256");
  for (const { path, stats } of walkTree(root, start))
    if (stats.isFile()) hash.update(`${path}\0${stats.ino} ${stats.size} ${stats.ctimeNs}\0`);
  return hash.digest("hex");
}

/** Returns the bytes of file data in the tree, without holes. */
export function measureTree(root: string): number {
  let bytes = 0;
  for (const { stats } of walkTree(root))
    if (stats.isFile())
      bytes += Math.min(Number(stats.size), 512 * Number(stats.blocks)) / Number(stats.nlink);
  return Math.round(bytes);
}

/** Hashes the names, types, sizes, owners, modes, times and links of all entries. */
export function digestTree(tree: Tree): string {
  const hash = createHash("sha256");
  for (const { entry } of listEntries({ ...tree, calls: undefined }, () => undefined)) {
    const { path, type, target, size, uid, gid, mode, mtimeNs } = entry;
    // Some file systems store only whole seconds.
    const seconds = Number(mtimeNs / NS_PER_SECOND);
    hash.update(JSON.stringify([path, type, target, size, uid, gid, mode, seconds]));
  }
  return hash.digest("hex");
}

/** Reports whether an extended attribute is copied. Others, such as SELinux labels, are local. */
export function isPortableXattr(name: string): boolean {
  return /^(user\.|system\.posix_acl_)/.test(name) || name === CAPABILITY_XATTR;
}

function readAttributes({ root, calls, idOffset }: Tree, { path, stats }: TreeNode): Attributes {
  const xattrs = [...(calls?.readXattrs(resolvePath(root, path)) ?? [])];
  return {
    mode: Number(stats.mode) & 0o7777,
    uid: Math.max(0, Number(stats.uid) - idOffset.uid),
    gid: Math.max(0, Number(stats.gid) - idOffset.gid),
    mtimeNs: stats.mtimeNs,
    xattrs: new Map(xattrs.filter(([name]) => isPortableXattr(name))),
  };
}

/** Reads the attributes of a file that must exist. */
export function statAttributes(tree: Tree, path: string): Attributes {
  const stats = lstatSync(resolvePath(tree.root, path), { bigint: true });
  return readAttributes(tree, { path, stats });
}

/** Sets a file's attributes. The owner comes first, because changing it clears setuid. */
export function writeAttributes(
  { root, calls, idOffset }: Tree,
  { path, type }: Pick<Entry, "path" | "type">,
  { mode, uid, gid, mtimeNs, xattrs }: Attributes,
): void {
  const file = resolvePath(root, path);
  lchownSync(file, uid + idOffset.uid, gid + idOffset.gid);
  if (type !== "symlink") {
    for (const [name, value] of xattrs) {
      try {
        calls?.writeXattr(file, name, value);
      } catch (error) {
        // The data ID must not prevent a restore onto a file system without extended attributes.
        if (name !== DATA_ID_XATTR || getSystemErrorCode(error) !== "ENOTSUP") throw error;
      }
    }
    chmodSync(file, mode);
  }
  // Node passes the time as a double, which can round down into the previous microsecond. In that
  // case, aim for the middle of the microsecond. Node accepts a negative time only as a string.
  const wantedNs = (mtimeNs / 1000n) * 1000n;
  const fractionNs = (Number(formatSeconds(wantedNs)) % 1) * 1e9;
  const roundsDown = wantedNs > 0n && fractionNs < Number(wantedNs % NS_PER_SECOND);
  const seconds = formatSeconds(wantedNs + (roundsDown ? 500n : 0n));
  lutimesSync(file, seconds, seconds);
}

/** Writes the tree's files and directories to disk. */
export async function syncTree({ root, calls }: Tree): Promise<void> {
  if (calls === undefined) {
    for (const { path, stats } of walkTree(root))
      if (stats.isFile() || stats.isDirectory()) syncPath(resolvePath(root, path));
    return;
  }
  const fd = openSync(root, "r");
  await calls.syncFileSystem(fd).finally(() => closeSync(fd));
}

export function syncPath(path: Buffer | string): void {
  const fd = openSync(path, "r");
  try {
    fsyncSync(fd);
  } finally {
    closeSync(fd);
  }
}
