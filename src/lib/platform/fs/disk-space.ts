import { formatMebibytes } from "../../util/byte-size.ts";
import { KvorumError } from "../../util/errors.ts";
import type { DiskSpace, FileSystem, FileWriter } from "../interfaces.ts";

/**
 * Disk space that is kept free for the Raft log. It covers one LevelDB compaction and the entries
 * that arrive between two measurements. A small file system reserves a fraction of its size.
 */
const MAX_DISK_RESERVE_BYTES = 64 * 1024 * 1024;
const DISK_RESERVE_RATIO = 1 / 8;
/** Bytes of a large file that are written between two measurements of the free space. */
const BYTES_PER_DISK_SPACE_CHECK = 1024 * 1024;
/** Enough for the files of a large log and its compaction. */
const MAX_INODE_RESERVE = 1_000;

/** Returns the number of bytes that are kept free for the Raft log on a file system. */
export function getDiskReserveBytes({ capacityBytes }: DiskSpace): number {
  return Math.min(MAX_DISK_RESERVE_BYTES, Math.floor(capacityBytes * DISK_RESERVE_RATIO));
}

/** Reports whether a file system will soon be unable to create files. */
export function isShortOfInodes({ inodes }: DiskSpace): boolean {
  if (inodes === undefined) return false;
  return inodes.free < Math.min(MAX_INODE_RESERVE, inodes.total * DISK_RESERVE_RATIO);
}

export interface DiskSpaceGuardOptions {
  readonly files: Pick<FileSystem, "space">;
  /** An existing directory on the file system that receives the file. */
  readonly directory: string;
  /**
   * Returns the bytes to leave free, given the first measurement. Defaults to the log's reserve.
   */
  readonly getKeptBytes?: (space: DiskSpace) => number;
  /** The code of the error for a lack of space. Defaults to `disk`. */
  readonly errorCode?: "disk" | "quota";
  /** Deletes dispensable files when space runs out. */
  readonly makeRoom?: () => Promise<void>;
}

/**
 * Keeps one large file, such as a snapshot or a backup, from taking the disk space that the Raft
 * log needs. Its methods reject with an error that states the figures.
 */
export class DiskSpaceGuard {
  readonly #options: DiskSpaceGuardOptions;
  #keptBytes: number | undefined;
  #writtenBytes = 0;
  /** Bytes that may still be written before the next measurement. */
  #allowedBytes = 0;

  constructor(options: DiskSpaceGuardOptions) {
    this.#options = options;
  }

  /** Checks that `bytes` more bytes fit. Call this first if the file's size is known. */
  async expect(bytes: number): Promise<void> {
    const { files, directory, getKeptBytes = getDiskReserveBytes, makeRoom } = this.#options;
    let space = await files.space(directory);
    this.#allowedBytes = BYTES_PER_DISK_SPACE_CHECK;
    if (space === undefined) return;
    this.#keptBytes ??= getKeptBytes(space);
    if (space.freeBytes - bytes < this.#keptBytes && makeRoom !== undefined) {
      await makeRoom();
      space = (await files.space(directory)) ?? space;
    }
    this.#allowedBytes = Math.min(BYTES_PER_DISK_SPACE_CHECK, space.freeBytes - this.#keptBytes);
    if (space.freeBytes - bytes >= this.#keptBytes) return;
    const needed = formatMebibytes(this.#writtenBytes + bytes);
    const free = formatMebibytes(this.#writtenBytes + space.freeBytes);
    throw new KvorumError(
      this.#options.errorCode ?? "disk",
      `Not enough disk space in "${directory}": the snapshot needs at least ${needed}, and ${formatMebibytes(this.#keptBytes)} of the ${free} available must stay free for Raft. Free space or enlarge the disk`,
    );
  }

  /** Accounts for `bytes` that the caller is about to write, and checks that they fit. */
  async claim(bytes: number): Promise<void> {
    if (bytes > this.#allowedBytes) await this.expect(bytes);
    this.#allowedBytes -= bytes;
    this.#writtenBytes += bytes;
  }

  /** Returns a writer that claims the space for each write. */
  wrap(file: FileWriter): FileWriter {
    return {
      write: async (bytes) => {
        await this.claim(bytes.length);
        await file.write(bytes);
      },
      sync: () => file.sync(),
      close: () => file.close(),
    };
  }
}
