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
  const content = Buffer.alloc(sizeBytes);
  const readRange = async (offset: number, blocks: number): Promise<void> => {
    try {
      (await files.readAt(path, offset, blocks * DISK_BLOCK_BYTES)).copy(content, offset);
    } catch (error) {
      if (!isBadBlockError(error)) throw error;
      if (blocks <= 1) return;
      const half = Math.floor(blocks / 2);
      await readRange(offset, half);
      await readRange(offset + half * DISK_BLOCK_BYTES, blocks - half);
    }
  };
  await readRange(0, Math.ceil(sizeBytes / DISK_BLOCK_BYTES));
  return content;
}
