import { BadRequestError } from "../../../lib/util/errors.ts";

/** Maximum number of warnings that are listed. The rest are counted. */
const MAX_WARNINGS = 10;

export const BLOCK_BYTES = 512;

/** A range of a file that holds data. The rest of the file is a hole. */
export interface Extent {
  readonly offset: number;
  readonly length: number;
}

export interface Attributes {
  /** The permission bits, including setuid, setgid and sticky. */
  readonly mode: number;
  readonly uid: number;
  readonly gid: number;
  readonly mtimeNs: bigint;
  readonly xattrs: ReadonlyMap<string, string>;
}

/**
 * A member of an archive. File names need not be UTF-8, so paths, link targets and extended
 * attributes are strings with one character per byte.
 */
export interface Entry extends Attributes {
  readonly path: string;
  readonly type: "file" | "directory" | "symlink" | "link" | "fifo" | "device";
  /** The target of a symbolic or hard link. */
  readonly target: string;
  /** The size of a file, including holes. */
  readonly size: number;
  /** The ranges of a file whose data follows the header. */
  readonly extents: readonly Extent[];
}

export function countStoredBytes(extents: readonly Extent[]): number {
  return extents.reduce((sum, { length }) => sum + length, 0);
}

/** Returns the number of zeros that follow `length` bytes to fill their last block. */
export function getPadding(length: number): number {
  return (BLOCK_BYTES - (length % BLOCK_BYTES)) % BLOCK_BYTES;
}

/** Returns the file system path of an entry below `root`. */
export function resolvePath(root: string, path: string): Buffer {
  return Buffer.concat([Buffer.from(`${root}/`), Buffer.from(path, "latin1")]);
}

/** Formats a path for a message. */
export function quotePath(path: string): string {
  return JSON.stringify(Buffer.from(path, "latin1").toString().slice(0, 200));
}

export class InvalidArchiveError extends BadRequestError {
  override readonly name = "InvalidArchiveError";
  constructor(reason: string) {
    super(`invalid archive: ${reason}`);
  }
}

/** Collects the first few warnings about entries, and counts the rest. */
export class WarningList {
  readonly #first: string[] = [];
  #omitted = 0;

  add(path: string, problem: string): void {
    if (this.#first.length < MAX_WARNINGS) this.#first.push(`${quotePath(path)} ${problem}`);
    else this.#omitted += 1;
  }

  list(): readonly string[] {
    return this.#omitted === 0 ? this.#first : [...this.#first, `and ${this.#omitted} more`];
  }
}
