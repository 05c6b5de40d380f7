/** Approximate heap cost of one buffer object. */
const CHUNK_OVERHEAD_BYTES = 256;
/**
 * Chunks are compacted only once their memory overhead reaches this size, so that typical input is
 * copied only once.
 */
const MIN_OVERHEAD_BYTES = 64 * 1024;
const EMPTY = Buffer.alloc(0);

/**
 * Accumulates byte chunks using at most twice their total size plus 64 KiB of memory, regardless of
 * chunk size. A plain array has no such bound, because each one-byte chunk costs hundreds of bytes
 * and each view keeps its whole parent buffer alive.
 */
export class ByteCollector {
  #chunks: Uint8Array[] = [];
  #size = 0;
  #overheadBytes = 0;

  get size(): number {
    return this.#size;
  }

  /** Appends a chunk, which the caller must not modify afterwards. */
  add(chunk: Uint8Array): void {
    if (chunk.length === 0) return;
    const previous = this.#chunks.at(-1);
    this.#chunks.push(chunk);
    this.#size += chunk.length;
    if (previous === undefined) return;
    const unusedBytes =
      chunk.buffer === previous.buffer ? 0 : chunk.buffer.byteLength - chunk.length;
    this.#overheadBytes += CHUNK_OVERHEAD_BYTES + unusedBytes;
    if (this.#overheadBytes <= Math.max(MIN_OVERHEAD_BYTES, this.#size)) return;
    this.#chunks = [Buffer.concat(this.#chunks, this.#size)];
    this.#overheadBytes = 0;
  }

  /** Returns the bytes collected so far and empties the collector. */
  take(): Buffer {
    const [first = EMPTY] = this.#chunks;
    const bytes =
      this.#chunks.length <= 1 && Buffer.isBuffer(first)
        ? first
        : Buffer.concat(this.#chunks, this.#size);
    this.#chunks = [];
    this.#size = 0;
    this.#overheadBytes = 0;
    return bytes;
  }
}

/** Reads a stream to its end. Stops and throws `tooLarge()` as soon as it exceeds `maxBytes`. */
export async function collectBytes(
  source: AsyncIterable<Uint8Array>,
  maxBytes: number,
  tooLarge: () => Error,
): Promise<Buffer> {
  const collector = new ByteCollector();
  for await (const chunk of source) {
    if (collector.size + chunk.length > maxBytes) throw tooLarge();
    collector.add(chunk);
  }
  return collector.take();
}

/**
 * Copies bytes into a buffer of exactly their size, so that a cache that accounts by length does
 * not retain a larger parent buffer.
 */
export function copyToUnpooledBuffer(bytes: Uint8Array): Buffer {
  const copy = Buffer.allocUnsafeSlow(bytes.length);
  copy.set(bytes);
  return copy;
}
