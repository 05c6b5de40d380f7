import { createHash } from "node:crypto";
import {
  chmod,
  chown,
  mkdir,
  readdir,
  readlink,
  rename,
  rm,
  symlink,
  writeFile,
} from "node:fs/promises";
import { dirname, join } from "node:path";
import { setImmediate } from "node:timers/promises";
import type { DirectoryContent } from "./host-interfaces.ts";

/**
 * Name of the symlink to the current version of the files. Programs that watch Kubernetes-style
 * volumes expect this name.
 */
export const CURRENT_VERSION_LINK = "..data";
const DIRECTORY_MODE = 0o755;
/** Characters to hash between turns of the event loop, which take about a millisecond. */
const HASH_STEP_LENGTH = 256 * 1024;

/**
 * Atomically replaces all files in a directory. Each version of the files is stored in a hidden
 * subdirectory, and the visible entries are symlinks into `CURRENT_VERSION_LINK`. Switching
 * versions takes a single rename of that link.
 */
export async function replaceDirectoryAtomically(
  path: string,
  content: DirectoryContent,
): Promise<void> {
  const digest = await hashContent(content);
  const version = `..${digest.slice(0, 16)}`;
  const link = join(path, CURRENT_VERSION_LINK);
  await createDirectories(path, ".", content.gid);
  if ((await readlink(link).catch(() => "")) !== version) {
    await writeVersion(join(path, version), content);
    await rm(`${link}.new`, { force: true });
    await symlink(version, `${link}.new`);
    await rename(`${link}.new`, link);
  }
  for (const mountPoint of content.mountPoints)
    await createDirectories(path, mountPoint, content.gid);
  const getTopName = (relative: string): string => relative.split("/")[0] ?? "";
  const visible = new Set(content.files.map((file) => getTopName(file.path)));
  const retained = [CURRENT_VERSION_LINK, version, ...content.mountPoints.map(getTopName)];
  const existing = new Set(await readdir(path));
  for (const name of visible)
    if (!existing.has(name)) await symlink(join(CURRENT_VERSION_LINK, name), join(path, name));
  for (const name of existing)
    if (!visible.has(name) && !retained.includes(name))
      await rm(join(path, name), { recursive: true, force: true });
}

/** Returns the SHA-256 of the content's JSON, without building that text or blocking for long. */
async function hashContent({ files, ...attributes }: DirectoryContent): Promise<string> {
  const hash = createHash("sha256").update('{"files":[');
  let length = 0;
  for (const [index, file] of files.entries()) {
    length += file.path.length + file.base64.length;
    if (length > HASH_STEP_LENGTH) {
      await setImmediate();
      length = 0;
    }
    if (index > 0) hash.update(",");
    hash.update(JSON.stringify(file));
  }
  return hash.update(`],${JSON.stringify(attributes).slice(1)}`).digest("hex");
}

async function writeVersion(
  directory: string,
  { files, uid = -1, gid }: DirectoryContent,
): Promise<void> {
  await rm(directory, { recursive: true, force: true });
  await createDirectories(directory, ".", gid);
  for (const { path, base64, mode } of files) {
    const file = join(directory, path);
    await createDirectories(directory, dirname(path), gid);
    await writeFile(file, base64, { encoding: "base64", mode: 0o600 });
    if (uid !== -1 || gid !== -1) await chown(file, uid, gid);
    await chmod(file, mode);
  }
}

/** Creates `relative` and its parents under `root`, with a mode that the umask does not affect. */
async function createDirectories(root: string, relative: string, gid: number): Promise<void> {
  let path = root;
  for (const name of relative.split("/")) {
    path = join(path, name);
    if ((await mkdir(path, { recursive: true })) === undefined) continue;
    if (gid !== -1) await chown(path, -1, gid);
    await chmod(path, DIRECTORY_MODE);
  }
}
