// A data ID is an extended attribute of a tree's root. Archives carry it, so a copy has the ID of
// its original, and a directory that was created again has none.
import { getSystemErrorCode } from "../../../lib/platform/index.ts";
import { resolvePath } from "./entry.ts";
import { DATA_ID_XATTR, statAttributes, syncPath, type Tree } from "./tree.ts";

/**
 * Returns a tree's data ID, and assigns `newId` if it has none. Returns `undefined` if the ID cannot
 * be stored, as on a full or read-only file system.
 */
export function ensureDataId(tree: Tree, newId: string): string | undefined {
  try {
    if (readDataId(tree) === undefined) writeDataId(tree, newId);
    return readDataId(tree);
  } catch (error) {
    if (getSystemErrorCode(error) === "") throw error;
    return undefined;
  }
}

/** Replaces a tree's data ID, if it has one. */
export function replaceDataId(tree: Tree, newId: string): void {
  if (readDataId(tree) !== undefined) writeDataId(tree, newId);
}

function readDataId(tree: Tree): string | undefined {
  const value = statAttributes(tree, "").xattrs.get(DATA_ID_XATTR) ?? "";
  // A workload or an imported archive can set any value.
  return /^[\w-]{1,64}$/.test(value) ? value : undefined;
}

function writeDataId({ root, calls }: Tree, id: string): void {
  calls?.writeXattr(resolvePath(root, ""), DATA_ID_XATTR, id);
  syncPath(root);
}
