// Replaces the contents of a directory that is a mount point, and therefore cannot be renamed. The
// name of the staging directory's content records the progress, so a commit can be repeated after a
// crash:
//
//   partial/  is being extracted
//   new/      is complete, and the current files are being moved to old/
//   ready/    is being moved to the root
//   done/     is empty, and old/ is being deleted
import {
  existsSync,
  lstatSync,
  mkdirSync,
  readFileSync,
  renameSync,
  rmdirSync,
  unlinkSync,
  writeFileSync,
} from "node:fs";
import { deserialize, serialize } from "node:v8";
import { KvorumError } from "../../../lib/util/errors.ts";
import { resolvePath } from "./entry.ts";
import {
  listNames,
  STAGING_PREFIX,
  statAttributes,
  syncPath,
  type Tree,
  writeAttributes,
} from "./tree.ts";

/**
 * Prepares new contents for a tree, without changing the current ones. `fill` must write them to
 * disk. If it fails, everything that it wrote is removed.
 */
export async function stageContents(
  tree: Tree,
  id: string,
  fill: (staged: Tree) => Promise<void>,
): Promise<void> {
  const attributes = statAttributes(tree, "");
  discardStagedContents(tree);
  const staging = getStagingDirectory(tree, id);
  const staged = { ...tree, root: `${staging}/partial` };
  try {
    for (const path of [staging, staged.root, `${staging}/old`]) mkdirSync(path, 0o700);
    // An archive without an entry for its root keeps the root's current owner and mode.
    writeAttributes(staged, { path: "", type: "directory" }, attributes);
    await fill(staged);
    writeFileSync(`${staging}/root`, serialize(statAttributes(staged, "")), { flush: true });
    advance(staging, "partial", "new");
    syncPath(tree.root);
  } catch (error) {
    removeRecursively(tree.root, STAGING_PREFIX + id);
    throw error;
  }
}

/**
 * Replaces the tree's contents with the staged ones. It continues an interrupted commit, and does
 * nothing after a finished one.
 */
export function commitStagedContents(tree: Tree, id: string): void {
  const staging = getStagingDirectory(tree, id);
  if (existsSync(`${staging}/partial`))
    throw new KvorumError("corrupt", "the new contents are incomplete");
  if (existsSync(`${staging}/new`)) {
    moveFiles(tree.root, `${staging}/old`);
    advance(staging, "new", "ready");
  }
  let attributes = statAttributes(tree, "");
  if (existsSync(`${staging}/ready`)) {
    moveFiles(`${staging}/ready`, tree.root);
    attributes = deserialize(readFileSync(`${staging}/root`));
    writeAttributes(tree, { path: "", type: "directory" }, attributes);
    advance(staging, "ready", "done");
  }
  removeRecursively(tree.root, STAGING_PREFIX + id);
  writeAttributes(tree, { path: "", type: "directory" }, attributes);
  syncPath(tree.root);
}

/** Reports whether a tree has staged contents whose commit has not finished. */
export function hasStagedContents(tree: Tree, id: string): boolean {
  return existsSync(getStagingDirectory(tree, id));
}

/** Removes staged contents. A commit that has begun is finished instead. */
export function discardStagedContents(tree: Tree): void {
  for (const name of listNames(tree.root).filter((each) => each.startsWith(STAGING_PREFIX))) {
    const staging = `${tree.root}/${name}`;
    const hasMovedFiles = existsSync(`${staging}/old`) && listNames(`${staging}/old`).length > 0;
    if (hasMovedFiles || existsSync(`${staging}/ready`))
      commitStagedContents(tree, name.slice(STAGING_PREFIX.length));
    else removeRecursively(tree.root, name);
  }
}

function getStagingDirectory({ root }: Tree, id: string): string {
  return `${root}/${STAGING_PREFIX}${id}`;
}

function advance(staging: string, from: string, to: string): void {
  renameSync(`${staging}/${from}`, `${staging}/${to}`);
  syncPath(staging);
}

function moveFiles(from: string, to: string): void {
  for (const name of listNames(from))
    if (!name.startsWith(STAGING_PREFIX))
      renameSync(resolvePath(from, name), resolvePath(to, name));
  for (const directory of [to, from]) syncPath(directory);
}

/** Unlike `rmSync`, handles names that are not UTF-8 in every version of Node. */
function removeRecursively(root: string, path: string): void {
  const file = resolvePath(root, path);
  const stats = lstatSync(file, { throwIfNoEntry: false });
  if (stats === undefined) return;
  if (!stats.isDirectory()) return unlinkSync(file);
  for (const name of listNames(file)) removeRecursively(root, `${path}/${name}`);
  rmdirSync(file);
}
