// A data ID is an extended attribute of a tree's root. A move keeps it, a restore or an import writes
// a new one, and a directory that was created again has none.
import { rmSync, writeFileSync } from "node:fs";
import { getSystemErrorCode } from "../../../lib/platform/index.ts";
import { resolvePath } from "./entry.ts";
import {
  DATA_ID_XATTR,
  listNames,
  STAGING_PREFIX,
  statAttributes,
  syncPath,
  type Tree,
} from "./tree.ts";

/** Starts the name of the file that stands in for the attribute. Archives omit it. */
const MARKER_PREFIX = `${STAGING_PREFIX}restored-`;

/**
 * Returns a tree's data ID, and assigns `newId` if it has none. Returns `undefined` if the ID cannot
 * be stored, as on a full or read-only file system.
 */
export function ensureDataId(tree: Tree, newId: string): string | undefined {
  return readDataId(tree) ?? writeDataId(tree, newId);
}

/** Replaces a tree's data ID. Returns `undefined` if it cannot be stored. */
export function writeDataId(tree: Tree, id: string): string | undefined {
  try {
    tree.calls?.writeXattr(resolvePath(tree.root, ""), DATA_ID_XATTR, id);
    syncPath(tree.root);
  } catch (error) {
    if (getSystemErrorCode(error) === "") throw error;
  }
  return readDataId(tree) === id ? id : undefined;
}

/** Reports whether a tree has the files that the restore `id` has written. */
export function hasDataId(tree: Tree, id: string): boolean {
  return readDataId(tree) === id || listNames(tree.root).includes(MARKER_PREFIX + id);
}

/** Makes `hasDataId` true for a tree that cannot store the attribute, until `removeMarkers`. */
export function markDataId(tree: Tree, id: string): void {
  if (hasDataId(tree, id)) return;
  writeFileSync(`${tree.root}/${MARKER_PREFIX}${id}`, "", { flag: "wx" });
  syncPath(tree.root);
}

export function removeMarkers({ root }: Tree): void {
  for (const name of listNames(root))
    if (name.startsWith(MARKER_PREFIX)) rmSync(resolvePath(root, name), { recursive: true });
}

function readDataId(tree: Tree): string | undefined {
  const value = statAttributes(tree, "").xattrs.get(DATA_ID_XATTR) ?? "";
  // A workload or an imported archive can set any value.
  return /^[\w-]{1,64}$/.test(value) ? value : undefined;
}
