// A file set is a small file or directory in a tar archive, with a digest of its contents.
import { createHash, scrypt } from "node:crypto";
import type { Stats } from "node:fs";
import { lstat, readdir, readFile, readlink, stat } from "node:fs/promises";
import { buffer } from "node:stream/consumers";
import { promisify } from "node:util";
import { pack } from "tar-stream";
import { BadRequestError } from "../../../lib/util/errors.ts";
import { readEntries } from "./stream-entries.ts";

/** The name of the file or directory in the archive. */
export const FILE_SET_ROOT = "content";
/** A file set is held in memory, so it must be small. */
const MAX_FILE_SET_MIB = 16;
const MAX_FILE_SET_ENTRIES = 5_000;
const DIGEST_BYTES = 32;

export interface FileSet {
  readonly archive: Buffer;
  /** Covers everything except modification times, so that a new checkout changes nothing. */
  readonly digest: string;
}

interface Entry {
  readonly name: string;
  readonly type: "file" | "directory" | "symlink";
  readonly mode: number;
  readonly uid: number;
  readonly gid: number;
  readonly linkname: string;
  readonly mtime: Stats["mtime"];
}

class FileSetBuilder {
  readonly #pack = pack();
  readonly #archive = buffer(this.#pack);
  readonly #hash = createHash("sha256");
  #entries = 0;
  #bytes = 0;

  /** Adds an entry. Calls `read` only if the set has room for `size` more bytes. */
  async add(entry: Entry, size: number, read: () => Promise<Buffer>): Promise<void> {
    const { name, type, mode, uid, gid, linkname } = entry;
    this.#bytes += size + name.length + linkname.length;
    if (this.#bytes > MAX_FILE_SET_MIB * 1024 * 1024)
      throw new BadRequestError(`it is larger than ${MAX_FILE_SET_MIB} MiB`);
    if (++this.#entries > MAX_FILE_SET_ENTRIES)
      throw new BadRequestError(`it has more than ${MAX_FILE_SET_ENTRIES} files`);
    const data = await read();
    this.#hash.update(JSON.stringify([name, type, mode, uid, gid, linkname, data.length]));
    this.#hash.update(data);
    this.#pack.entry({ ...entry }, data);
  }

  /** Uses scrypt, because callers who see the digest must not be able to guess a password file. */
  async finish(): Promise<FileSet> {
    this.#pack.finalize();
    const derive = promisify<Buffer, string, number, Buffer>(scrypt);
    const digest = await derive(this.#hash.digest(), "kvorum file set", DIGEST_BYTES);
    return { archive: await this.#archive, digest: digest.toString("hex") };
  }
}

/**
 * Packs a file or directory. Like a bind mount, it follows a link only at `path` itself. Rejects
 * with the reason if the files are too large, unreadable, or include a socket, pipe or device.
 */
export async function packFileSet(path: string): Promise<FileSet> {
  const builder = new FileSetBuilder();
  const visit = async (relative: string, stats: Stats): Promise<void> => {
    const source = path + relative;
    const type = stats.isDirectory() ? "directory" : stats.isSymbolicLink() ? "symlink" : "file";
    if (type === "file" && !stats.isFile())
      throw new BadRequestError(`${source} is a socket, pipe or device`);
    const { uid, gid, mtime } = stats;
    const linkname = type === "symlink" ? await readlink(source) : "";
    const name = FILE_SET_ROOT + relative;
    await builder.add(
      { name, type, mode: stats.mode & 0o7777, uid, gid, linkname, mtime },
      type === "file" ? stats.size : 0,
      async () => (type === "file" ? readFile(source) : Buffer.alloc(0)),
    );
    for (const child of type === "directory" ? (await readdir(source)).sort() : [])
      await visit(`${relative}/${child}`, await lstat(`${source}/${child}`));
  };
  await visit("", await stat(path));
  return builder.finish();
}

/** Packs a received archive again, so that it contains only what its digest covers. */
export async function readFileSet(chunks: AsyncIterable<Uint8Array>): Promise<FileSet> {
  const builder = new FileSetBuilder();
  for await (const entry of readEntries(chunks)) {
    const { name, type, size = 0, mode = 0, uid = 0, gid = 0, mtime } = entry.header;
    if (type !== "file" && type !== "directory" && type !== "symlink")
      throw new BadRequestError(`${name} is not a file, directory or symbolic link`);
    const linkname = entry.header.linkname ?? "";
    await builder.add({ name, type, mode, uid, gid, linkname, mtime }, size, () => buffer(entry));
  }
  return builder.finish();
}
