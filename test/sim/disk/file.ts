import type { SimRandom } from "../engine/random.ts";

/** The unit that a disk writes atomically. */
const SECTOR_BYTES = 512;

/** The content of a file in the page cache, and the part of it that has reached the disk. */
export class SimFile {
  /** The ranges of bytes at which a read fails with EIO, until the file is truncated. */
  badRanges: (readonly [start: number, end: number])[] = [];
  #buffer: Buffer;
  #size: number;
  #syncedSize: number;
  /** The synced content, once it is no longer a prefix of the current content. */
  #overwritten: Buffer | undefined;

  /** Creates a file with a synced copy of `content`. */
  constructor(content: Uint8Array = Buffer.alloc(0)) {
    this.#buffer = Buffer.from(content);
    this.#size = content.length;
    this.#syncedSize = content.length;
  }

  get size(): number {
    return this.#size;
  }

  /** A view of the current content, which later writes may change. */
  get content(): Buffer {
    return this.#buffer.subarray(0, this.#size);
  }

  get isSynced(): boolean {
    return this.#overwritten === undefined && this.#size === this.#syncedSize;
  }

  /** Returns a view of a range, or throws as a disk does if it includes a bad block. */
  read(from = 0, to = this.#size): Buffer {
    if (this.badRanges.some(([start, end]) => start < to && from < end))
      throw Object.assign(new Error("EIO: i/o error, read"), { code: "EIO" });
    return this.content.subarray(from, to);
  }

  write(bytes: Uint8Array, position: number): void {
    this.#preserveFrom(position);
    if (position + bytes.length > this.#size) this.resize(position + bytes.length);
    this.#buffer.set(bytes, position);
  }

  resize(size: number): void {
    this.#preserveFrom(size);
    this.badRanges = this.badRanges.filter(([start]) => start < size);
    if (size > this.#buffer.length) this.#buffer = Buffer.concat([this.content], 2 * size);
    if (size < this.#size) this.#buffer.fill(0, size, this.#size);
    this.#size = size;
  }

  sync(): void {
    this.#syncedSize = this.#size;
    this.#overwritten = undefined;
  }

  /** Keeps none, all or a prefix of the unsynced data, in which sectors may be old or zeroed. */
  losePower(random: SimRandom): void {
    if (this.isSynced) return;
    const synced = this.#overwritten ?? this.#buffer.subarray(0, this.#syncedSize);
    const tornSize = Math.round(random.between(synced.length, this.#size));
    const size = random.pick([synced.length, tornSize, this.#size]);
    const writtenShare = random.pick([0, 0.5, 1, 1]);
    const kept = Buffer.concat([synced], size);
    for (let at = 0; at < Math.min(size, this.#size); at += SECTOR_BYTES)
      if (random.chance(writtenShare)) this.content.copy(kept, at, at, at + SECTOR_BYTES);
    this.#buffer = kept;
    this.#size = size;
    this.sync();
  }

  #preserveFrom(position: number): void {
    if (position < this.#syncedSize)
      this.#overwritten ??= Buffer.from(this.#buffer.subarray(0, this.#syncedSize));
  }
}
