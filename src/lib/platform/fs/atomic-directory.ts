import { createHash } from "node:crypto";
import { chmodSync, chownSync, mkdirSync, symlinkSync, writeFileSync } from "node:fs";
import { readdir, readlink, rename, rm, symlink } from "node:fs/promises";
import { dirname, join } from "node:path";
import type { TimeSlicer } from "../event-loop/time-slicer.ts";
import type { DirectoryContent } from "../net/host-interfaces.ts";
import { removeTree } from "./remove-tree.ts";

/**
 * Name of the symlink to the current version of the files. Programs that watch Kubernetes-style
 * volumes expect this name.
 */
export const CURRENT_VERSION_LINK = "..data";
const DIRECTORY_MODE = 0o755;

const versionCache = new WeakMap<DirectoryContent, string>();

/**
 * Atomically replaces all files in a directory. Each version of the files is stored in a hidden
 * subdirectory, and the visible entries are symlinks into `CURRENT_VERSION_LINK`. Switching
 * versions takes a single rename of that link.
 *
 * The calls for each file are synchronous and run in time slices. On a tmpfs, they take much less
 * time than a round trip through the thread pool, which the Raft log also needs.
 */
export async function replaceDirectoryAtomically(
  path: string,
  content: DirectoryContent,
  slicer: TimeSlicer,
): Promise<void> {
  const link = join(path, CURRENT_VERSION_LINK);
  const version = await slicer.drive(computeVersion(content));
  await slicer.drive(createDirectories(path, ".", content.gid));
  if (!(await hasDirectoryContent(path, content, slicer))) {
    const directory = join(path, version);
    await removeTree(directory, slicer);
    try {
      await slicer.drive(writeVersion(directory, content));
    } catch (error) {
      await removeTree(directory, slicer);
      throw error;
    }
    await rm(`${link}.new`, { force: true });
    await symlink(version, `${link}.new`);
    await rename(`${link}.new`, link);
  }
  for (const mountPoint of content.mountPoints)
    await slicer.drive(createDirectories(path, mountPoint, content.gid));
  const getTopName = (relative: string): string => relative.split("/")[0] ?? "";
  const retained = new Set([CURRENT_VERSION_LINK, version, ...content.mountPoints.map(getTopName)]);
  const existing = new Set(await readdir(path));
  for (const file of content.files) {
    await slicer.next();
    const name = getTopName(file.path);
    if (!existing.has(name) && !retained.has(name))
      symlinkSync(join(CURRENT_VERSION_LINK, name), join(path, name));
    retained.add(name);
  }
  for (const name of existing) if (!retained.has(name)) await removeTree(join(path, name), slicer);
}

/** Reports whether `content` is the current version of a directory. */
export async function hasDirectoryContent(
  path: string,
  content: DirectoryContent,
  slicer: TimeSlicer,
): Promise<boolean> {
  const current = await readlink(join(path, CURRENT_VERSION_LINK)).catch(() => "");
  return current === (await slicer.drive(computeVersion(content)));
}

/** Names a version after the SHA-256 of the content's JSON, without building that text. */
function* computeVersion(content: DirectoryContent): Generator<void, string> {
  const cached = versionCache.get(content);
  if (cached !== undefined) return cached;
  const { files, ...attributes } = content;
  const hash = createHash("sha256").update('{"files":[');
  for (const [index, file] of files.entries()) {
    yield;
    if (index > 0) hash.update(",");
    hash.update(JSON.stringify(file));
  }
  const digest = hash.update(`],${JSON.stringify(attributes).slice(1)}`).digest("hex");
  const version = `..${digest.slice(0, 16)}`;
  versionCache.set(content, version);
  return version;
}

function* writeVersion(
  directory: string,
  { files, uid = -1, gid }: DirectoryContent,
): Generator<void, void> {
  yield* createDirectories(directory, ".", gid);
  for (const { path, base64, mode } of files) {
    yield;
    const file = join(directory, path);
    if (path.includes("/")) yield* createDirectories(directory, dirname(path), gid);
    writeFileSync(file, base64, { encoding: "base64", mode: 0o600 });
    if (uid !== -1 || gid !== -1) chownSync(file, uid, gid);
    chmodSync(file, mode);
  }
}

/** Creates `relative` and its parents under `root`, with a mode that the umask does not affect. */
function* createDirectories(root: string, relative: string, gid: number): Generator<void, void> {
  let path = root;
  for (const name of relative.split("/")) {
    yield;
    path = join(path, name);
    if (mkdirSync(path, { recursive: true }) === undefined) continue;
    if (gid !== -1) chownSync(path, -1, gid);
    chmodSync(path, DIRECTORY_MODE);
  }
}
