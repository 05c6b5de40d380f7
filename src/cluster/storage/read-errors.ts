// A disk reports a bad block with EIO. Other errors, such as EACCES or EMFILE, are not damage.
import type { FileSystem } from "../../lib/platform/index.ts";
import { getSystemErrorCode, KvorumError } from "../../lib/util/errors.ts";
import { CorruptError } from "./errors.ts";

const DISK_BLOCK_BYTES = 4096;

export function isBadBlockError(error: unknown): boolean {
  return error instanceof KvorumError && getSystemErrorCode(error.cause) === "EIO";
}

/** Reads a file as `FileSystem.read` does, but rejects with `CorruptError` at a bad block. */
export function readWholeFile(files: FileSystem, path: string): Promise<Buffer | undefined> {
  return files.read(path).catch((cause: unknown) => {
    if (!isBadBlockError(cause)) throw cause;
    throw new CorruptError(path, "the disk cannot read it (EIO)", { cause });
  });
}

/** Reads a file, with zeros in place of its bad blocks. The file's checksums then locate them. */
export async function readAroundBadBlocks(
  files: FileSystem,
  path: string,
): Promise<Buffer | undefined> {
  const sizeBytes = await files.size(path);
  if (sizeBytes === undefined) return undefined;
  try {
    const whole = await files.read(path);
    // A read can also end early at a bad block, without an error.
    if (whole === undefined || whole.length >= sizeBytes) return whole;
  } catch (error) {
    if (!isBadBlockError(error)) throw error;
  }
  return readRangeAroundBadBlocks(files, path, 0, sizeBytes);
}

/** Reads from `start` up to `end` or the end of the file, with zeros in place of bad blocks. */
export async function readRangeAroundBadBlocks(
  files: FileSystem,
  path: string,
  start: number,
  end: number,
): Promise<Buffer> {
  const clampedEnd = Math.min(end, (await files.size(path)) ?? 0);
  if (clampedEnd <= start) return Buffer.alloc(0);
  const alignedStart = start - (start % DISK_BLOCK_BYTES);
  const content = Buffer.alloc(clampedEnd - alignedStart);
  const readBlocks = async (offset: number, blocks: number): Promise<void> => {
    try {
      const bytes = await files.readAt(path, offset, blocks * DISK_BLOCK_BYTES);
      bytes.copy(content, offset - alignedStart);
    } catch (error) {
      if (!isBadBlockError(error)) throw error;
      if (blocks <= 1) return;
      const half = Math.floor(blocks / 2);
      await readBlocks(offset, half);
      await readBlocks(offset + half * DISK_BLOCK_BYTES, blocks - half);
    }
  };
  await readBlocks(alignedStart, Math.ceil(content.length / DISK_BLOCK_BYTES));
  return content.subarray(start - alignedStart);
}
