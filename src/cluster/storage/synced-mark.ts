import { writeSync } from "node:fs";
import { type FileHandle, open } from "node:fs/promises";
import { crc32 } from "node:zlib";

const MARK_BYTES = 16;
const MAGIC = 0x4b56_4d31; // "KVM1"

/**
 * Remembers, beside the log, up to which batch the log was synced: a number that is written after the sync and is itself
 * not synced. So it is never ahead of the log: when it says more than the log holds, acknowledged batches were lost.
 *
 * It outlives the death of the process; a power failure may leave an older number, which then proves less.
 */
export class SyncedMark {
  readonly #file: FileHandle;
  readonly #bytes = Buffer.alloc(MARK_BYTES);
  #failed = false;

  private constructor(file: FileHandle) {
    this.#file = file;
  }

  /** `sequence` is `undefined` when there is no mark yet or it cannot be read. */
  static async open(path: string): Promise<{ readonly mark: SyncedMark; readonly sequence: number | undefined }> {
    const file = await open(path, "a+").then(async (made) => {
      await made.close();
      return open(path, "r+");
    });
    const { buffer, bytesRead } = await file.read(Buffer.alloc(MARK_BYTES), 0, MARK_BYTES, 0);
    const whole = bytesRead === MARK_BYTES && buffer.readUInt32BE(0) === MAGIC && buffer.readUInt32BE(12) === crc32(buffer.subarray(0, 12));
    return { mark: new SyncedMark(file), sequence: whole ? buffer.readUIntBE(4, 6) : undefined };
  }

  /**
   * The batch with this number has been synced. The mark is written on this thread: it only goes to the page cache, of a disk that has just answered, and that takes
   * less than waking another thread would.
   */
  advance(sequence: number): void {
    this.#bytes.writeUInt32BE(MAGIC, 0);
    this.#bytes.writeUIntBE(sequence, 4, 6);
    this.#bytes.writeUInt32BE(crc32(this.#bytes.subarray(0, 12)), 12);
    try {
      writeSync(this.#file.fd, this.#bytes, 0, MARK_BYTES, 0);
    } catch {
      this.#failed = true; // an old mark proves less, and nothing wrong; the log itself will meet the same disk
    }
  }

  /** Syncs the mark and closes its file. */
  async close(): Promise<void> {
    if (!this.#failed) await this.#file.sync().catch(() => {}); // a mark that was not synced proves less, and nothing wrong
    await this.#file.close();
  }
}
