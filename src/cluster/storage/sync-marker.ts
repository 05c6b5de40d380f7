import { writeSync } from "node:fs";
import { type FileHandle, open } from "node:fs/promises";
import { crc32 } from "node:zlib";

const MARK_BYTES = 16;
const MAGIC = 0x4b56_4d31; // "KVM1"

/**
 * A marker file that records the sequence number of the last synced log batch. The marker is
 * written after each log sync but is not synced itself, so it is never ahead of the log. A marker
 * that is ahead of the log at startup means that acknowledged batches were lost.
 *
 * The marker survives a process crash. A power failure may leave an older number, which only makes
 * the data loss check less sensitive.
 */
export class SyncMarkerFile {
  readonly #file: FileHandle;
  readonly #bytes = Buffer.alloc(MARK_BYTES);
  #failed = false;

  private constructor(file: FileHandle) {
    this.#file = file;
  }

  /**
   * Opens the marker file and reads the sequence number of the last synced batch. `sequence` is
   * `undefined` if the file is missing or invalid.
   */
  static async open(
    path: string,
  ): Promise<{ readonly mark: SyncMarkerFile; readonly sequence: number | undefined }> {
    const file = await open(path, "a+").then(async (created) => {
      await created.close();
      return open(path, "r+");
    });
    const sequence = await file.read(Buffer.alloc(MARK_BYTES), 0, MARK_BYTES, 0).then(
      ({ buffer, bytesRead }) => decodeMark(buffer.subarray(0, bytesRead)),
      // The file is on a bad block. Truncating it lets the next write use another one.
      () => file.truncate(0).then(() => undefined),
    );
    return { mark: new SyncMarkerFile(file), sequence };
  }

  /**
   * Records that a batch has been synced. The write is synchronous, because it only reaches the
   * page cache and is cheaper than a hop to another thread.
   */
  advance(sequence: number): void {
    this.#bytes.writeUInt32BE(MAGIC, 0);
    this.#bytes.writeUIntBE(sequence, 4, 6);
    this.#bytes.writeUInt32BE(crc32(this.#bytes.subarray(0, 12)), 12);
    try {
      writeSync(this.#file.fd, this.#bytes, 0, MARK_BYTES, 0);
    } catch {
      // Ignore the error. A stale marker file only weakens the data loss check, and a real disk
      // failure will be reported by the next log write.
      this.#failed = true;
    }
  }

  /** Syncs and closes the marker file. */
  async close(): Promise<void> {
    // Ignore sync errors, because a stale marker file only weakens the data loss check.
    if (!this.#failed) await this.#file.sync().catch(() => {});
    await this.#file.close();
  }
}

/** Returns the sequence number in a marker file's content, or `undefined` if it is invalid. */
export function decodeMark(bytes: Buffer): number | undefined {
  const isValid =
    bytes.length === MARK_BYTES &&
    bytes.readUInt32BE(0) === MAGIC &&
    bytes.readUInt32BE(12) === crc32(bytes.subarray(0, 12));
  return isValid ? bytes.readUIntBE(4, 6) : undefined;
}
