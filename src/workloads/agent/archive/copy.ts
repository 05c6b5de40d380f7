// Packs and unpacks a single file or directory, as `docker cp` does.
import { chmodSync, lstatSync, mkdtempSync, renameSync, rmSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { BadRequestError } from "../../../lib/util/errors.ts";
import { resolvePath } from "./entry.ts";
import { TreeExtractor } from "./extract.ts";
import { loadFileCalls } from "./file-calls.ts";
import { TreePacker } from "./pack.ts";
import { listNames } from "./tree.ts";

const NO_OFFSET = { uid: 0, gid: 0 };
const OWNER_ACCESS = 0o700;

/** Returns a packer for the file or directory at `path`, which the archive calls `name`. */
export function createPathPacker(path: string, name: string): TreePacker {
  const start = toEntryPath(basename(path));
  const tree = { root: dirname(path), calls: undefined, idOffset: NO_OFFSET, start };
  return new TreePacker(tree, (inner) => toEntryPath(name) + inner.slice(start.length));
}

/**
 * Copies the member `name` of an archive to `destination`, or all members if `name` is `.`. Two
 * directories are merged. The current user owns the files. Returns warnings.
 *
 * The archive is not trusted. It is extracted into a new directory inside `workDirectory`, which
 * must be on the file system of `destination`, and no link is followed when its files are moved.
 */
export async function unpackPath(
  archive: AsyncIterable<Uint8Array>,
  {
    name,
    destination,
    workDirectory,
  }: { readonly name: string; readonly destination: string; readonly workDirectory: string },
): Promise<readonly string[]> {
  const root = mkdtempSync(join(workDirectory, ".kvorum-cp-"));
  try {
    const { uid, gid } = lstatSync(root);
    const tree = { root, calls: await loadFileCalls(), idOffset: NO_OFFSET };
    const extractor = new TreeExtractor(tree, { keepsSetuid: false, owner: { uid, gid } });
    await extractor.extract(archive);
    moveInto(Buffer.from(join(root, name)), Buffer.from(destination));
    return extractor.warnings.list();
  } finally {
    rmSync(root, { recursive: true, force: true });
  }
}

function moveInto(source: Buffer, destination: Buffer): void {
  const stats = lstatSync(source);
  const existing = lstatSync(destination, { throwIfNoEntry: false });
  if (existing !== undefined && existing.isDirectory() !== stats.isDirectory()) {
    const kinds = stats.isDirectory()
      ? "a file or link with a directory"
      : "a directory with a file";
    throw new BadRequestError(`Cannot overwrite ${kinds}: ${destination.toString()}`);
  }
  if (!stats.isDirectory()) return renameSync(source, destination);
  // Moving a directory or its files needs permission to write to it.
  chmodSync(source, stats.mode | OWNER_ACCESS);
  if (existing === undefined) {
    renameSync(source, destination);
    return chmodSync(destination, stats.mode);
  }
  for (const name of listNames(source)) {
    const suffix = resolvePath("", name);
    moveInto(Buffer.concat([source, suffix]), Buffer.concat([destination, suffix]));
  }
}

function toEntryPath(name: string): string {
  return Buffer.from(name).toString("latin1");
}
