import { createReadStream, createWriteStream } from "node:fs";
import { readdir, stat } from "node:fs/promises";
import { finished, pipeline } from "node:stream/promises";
import { createGzip } from "node:zlib";
import { type Pack, pack } from "tar-stream";
import { getErrorMessage } from "../../../lib/util/errors.ts";
import { FileError } from "../../../lib/util/file-error.ts";

/**
 * Packs a directory recursively into a gzipped tar file with owner-only permissions. Rejects with
 * `FileError`.
 */
export async function archiveDirectory(
  directory: string,
  archive: string,
  name: string,
): Promise<void> {
  const tar = pack();
  const written = pipeline(tar, createGzip(), createWriteStream(archive, { mode: 0o600 }));
  try {
    await Promise.all([written, addDirectory(tar, directory, name).then(() => tar.finalize())]);
  } catch (error) {
    throw new FileError(getErrorMessage(error), { cause: error });
  }
}

async function addDirectory(tar: Pack, directory: string, name: string): Promise<void> {
  const { mtime } = await stat(directory);
  tar.entry({ name, type: "directory", mode: 0o755, mtime });
  for (const each of (await readdir(directory, { withFileTypes: true })).sort((a, b) =>
    a.name < b.name ? -1 : 1,
  )) {
    const path = `${directory}/${each.name}`;
    if (each.isDirectory()) await addDirectory(tar, path, `${name}/${each.name}`);
    else await addFile(tar, path, `${name}/${each.name}`);
  }
}

async function addFile(tar: Pack, path: string, name: string): Promise<void> {
  const { size, mtime } = await stat(path);
  const entry = tar.entry({ name, size, mode: 0o644, mtime });
  // Ignore any data appended after the size was read.
  if (size > 0) await pipeline(createReadStream(path, { end: size - 1 }), entry);
  else {
    entry.end(undefined);
    await finished(entry, { readable: false });
  }
}
