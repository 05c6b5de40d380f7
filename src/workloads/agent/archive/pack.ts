import { type BigIntStats, closeSync, constants, fstatSync, openSync, readSync } from "node:fs";
import { crc32 } from "node:zlib";
import {
  BLOCK_BYTES,
  countStoredBytes,
  type Entry,
  type Extent,
  getPadding,
  resolvePath,
  WarningList,
} from "./entry.ts";
import type { FileCalls } from "./file-calls.ts";
import { CHUNK_BYTES, HOLE_BYTES, MAX_EXTENTS } from "./limits.ts";
import { EXPORT_MARKS, encodeHeader } from "./tar-header.ts";
import { digestChangeTimes, listEntries, type Tree, unlessGone } from "./tree.ts";

const OPEN_FLAGS = constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK;
const ZEROS = Buffer.alloc(HOLE_BYTES);

/** Writes a tree as a tar archive. It uses blocking I/O, so it must not run in an agent. */
export class TreePacker {
  readonly #tree: Tree;
  readonly #rename: (path: string) => string;
  readonly warnings = new WarningList();
  /** The bytes of file data that have been read. */
  bytes = 0;
  /** The CRC-32 of that data. */
  checksum = 0;
  /** Whether a file changed while it was read, or in a marked archive, while any was read. */
  sawChanges = false;

  /** `rename` returns the path that the archive gives to a path in the tree. */
  constructor(tree: Tree, rename = (path: string): string => path) {
    this.#tree = tree;
    this.#rename = rename;
  }

  /** Yields the archive in chunks of about `CHUNK_BYTES`. `isMarked` adds `EXPORT_MARKS`. */
  *pack({ isMarked = false }: { readonly isMarked?: boolean } = {}): Generator<Buffer> {
    let pieces: Buffer[] = [];
    let length = 0;
    for (const piece of this.#generatePieces(isMarked)) {
      pieces.push(piece);
      length += piece.length;
      if (length < CHUNK_BYTES) continue;
      yield pieces.length === 1 ? piece : Buffer.concat(pieces);
      [pieces, length] = [[], 0];
    }
    yield Buffer.concat([...pieces, Buffer.alloc(2 * BLOCK_BYTES)]);
  }

  *#generatePieces(isMarked: boolean): Generator<Buffer> {
    const skip = (path: string): void => this.warnings.add(path, "is a device and was skipped");
    let root: Entry | undefined;
    const changeTimes = isMarked && digestChangeTimes(this.#tree);
    for (const { entry, stats } of listEntries(this.#tree, skip))
      if (isMarked && entry.path === "") {
        root = entry;
        yield this.#encodeHeader(root, EXPORT_MARKS.start);
      } else if (entry.size === 0) yield this.#encodeHeader(entry);
      else yield* this.#packFile(entry, stats);
    if (root === undefined) return;
    this.sawChanges ||= changeTimes !== digestChangeTimes(this.#tree);
    // Some readers reject a comment that no entry follows, so the root is stored a second time.
    if (this.sawChanges) yield this.#encodeHeader(root, EXPORT_MARKS.inconsistent);
    yield this.#encodeHeader(root, EXPORT_MARKS.end);
  }

  *#packFile(entry: Entry, stats: BigIntStats): Generator<Buffer> {
    const fd = unlessGone(() => openSync(resolvePath(this.#tree.root, entry.path), OPEN_FLAGS));
    if (fd === undefined) return yield* this.#omitFile(entry, stats);
    try {
      // A running workload could have replaced a parent directory with a symbolic link.
      const opened = fstatSync(fd, { bigint: true });
      if (opened.dev !== stats.dev || !opened.isFile()) return yield* this.#omitFile(entry, stats);
      const mayHaveHoles = stats.blocks * 512n < stats.size;
      const extents = mayHaveHoles
        ? findExtents(fd, entry.size, this.#tree.calls)
        : [{ offset: 0, length: entry.size }];
      yield this.#encodeHeader({ ...entry, extents });
      for (const chunk of readExtents(fd, extents)) {
        this.bytes += chunk.length;
        this.checksum = crc32(chunk, this.checksum);
        yield chunk;
      }
      yield ZEROS.subarray(0, getPadding(countStoredBytes(extents)));
      if (fstatSync(fd, { bigint: true }).ctimeNs !== stats.ctimeNs) this.#reportChange(entry);
    } finally {
      closeSync(fd);
    }
  }

  /** A file with other hard links is stored as empty, because their entries refer to it. */
  *#omitFile(entry: Entry, { nlink }: BigIntStats): Generator<Buffer> {
    this.#reportChange(entry);
    if (nlink > 1n) yield this.#encodeHeader({ ...entry, size: 0 });
  }

  #encodeHeader(entry: Entry, comment?: string): Buffer {
    const target = entry.type === "link" ? this.#rename(entry.target) : entry.target;
    return encodeHeader({ ...entry, path: this.#rename(entry.path), target }, comment);
  }

  #reportChange({ path }: Entry): void {
    this.sawChanges = true;
    this.warnings.add(path, "changed while it was read");
  }
}

/**
 * Reads ranges of a file, with zeros in place of data that no longer exists. With `scratch`, each
 * chunk overwrites the previous one.
 */
export function* readExtents(
  fd: number,
  extents: readonly Extent[],
  scratch?: Buffer,
): Generator<Buffer> {
  for (const { offset, length } of extents)
    for (let done = 0; done < length; ) {
      const wanted = Math.min(CHUNK_BYTES, length - done);
      const chunk = scratch?.subarray(0, wanted) ?? Buffer.allocUnsafe(wanted);
      const count = readSync(fd, chunk, 0, wanted, offset + done);
      done += count || wanted;
      yield count === 0 ? chunk.fill(0) : chunk.subarray(0, count);
    }
}

/** Returns the ranges of a file that are not holes. */
function findExtents(fd: number, size: number, calls: FileCalls | undefined): readonly Extent[] {
  const extents: { offset: number; length: number }[] = [];
  for (const { start, end } of calls ? seekData(fd, size, calls) : scanForData(fd, size)) {
    const last = extents.at(-1);
    if (last && (last.offset + last.length === start || extents.length === MAX_EXTENTS))
      last.length = end - last.offset;
    else extents.push({ offset: start, length: end - start });
  }
  return extents;
}

type Ranges = Generator<{ readonly start: number; readonly end: number }>;

function* seekData(fd: number, size: number, calls: FileCalls): Ranges {
  let range = calls.findData(fd, 0);
  for (; range !== undefined && range.start < size; range = calls.findData(fd, range.end))
    yield { start: range.start, end: Math.min(size, range.end) };
}

function* scanForData(fd: number, size: number): Ranges {
  let start = 0;
  for (const chunk of readExtents(fd, [{ offset: 0, length: size }], Buffer.alloc(CHUNK_BYTES)))
    for (let at = 0; at < chunk.length; at += HOLE_BYTES) {
      const block = chunk.subarray(at, at + HOLE_BYTES);
      if (!block.equals(ZEROS)) yield { start, end: start + block.length };
      start += block.length;
    }
}
