const BLOCK_BYTES = 32 * 1024;
/** Larger buffers get memory of their own, so that at most an eighth of a block stays unused. */
const MAX_PACKED_BYTES = BLOCK_BYTES / 8;

/**
 * Packs long-lived buffers that are released in about the order of their allocation. A small buffer
 * from Node's pool, or a view into a received chunk, would keep 8 to 64 KiB of other data alive.
 */
export class BufferArena {
  #block = Buffer.alloc(0);
  #usedBytes = 0;

  /** Returns an uninitialized buffer. */
  allocate(sizeBytes: number): Buffer {
    if (sizeBytes > MAX_PACKED_BYTES) return Buffer.allocUnsafeSlow(sizeBytes);
    if (this.#usedBytes + sizeBytes > this.#block.length) {
      this.#block = Buffer.allocUnsafeSlow(BLOCK_BYTES);
      this.#usedBytes = 0;
    }
    this.#usedBytes += sizeBytes;
    return this.#block.subarray(this.#usedBytes - sizeBytes, this.#usedBytes);
  }

  /** Returns a copy of `bytes`, or `bytes` itself if it nearly fills its underlying memory. */
  retain(bytes: Uint8Array): Uint8Array {
    if (bytes.length > MAX_PACKED_BYTES && bytes.buffer.byteLength <= bytes.length * (9 / 8))
      return bytes;
    const copy = this.allocate(bytes.length);
    copy.set(bytes);
    return copy;
  }
}
