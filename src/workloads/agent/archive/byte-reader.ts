/** Reads exact amounts from a stream of chunks, and holds at most one chunk. */
export class ByteReader {
  readonly #chunks: AsyncIterator<Uint8Array>;
  readonly #createEndError: () => Error;
  #pending: Uint8Array = new Uint8Array();

  /** `createEndError` creates the error for a stream that ends before a read is complete. */
  constructor(chunks: AsyncIterable<Uint8Array>, createEndError: () => Error) {
    this.#chunks = chunks[Symbol.asyncIterator]();
    this.#createEndError = createEndError;
  }

  /** Returns between 1 and `maxBytes` bytes without copying them. */
  async readSome(maxBytes: number): Promise<Uint8Array> {
    if (this.#pending.length === 0 && (await this.isAtEnd())) throw this.#createEndError();
    const piece = this.#pending.subarray(0, maxBytes);
    this.#pending = this.#pending.subarray(piece.length);
    return piece;
  }

  async read(length: number): Promise<Buffer> {
    const bytes = Buffer.allocUnsafe(length);
    await this.fill(bytes);
    return bytes;
  }

  async fill(target: Uint8Array): Promise<void> {
    for (let at = 0; at < target.length; ) {
      const piece = await this.readSome(target.length - at);
      target.set(piece, at);
      at += piece.length;
    }
  }

  async skip(length: number): Promise<void> {
    for (let left = length; left > 0; ) left -= (await this.readSome(left)).length;
  }

  /** Yields everything that has not been read. */
  async *readRest(): AsyncGenerator<Uint8Array> {
    while (!(await this.isAtEnd())) yield await this.readSome(Number.POSITIVE_INFINITY);
  }

  async isAtEnd(): Promise<boolean> {
    while (this.#pending.length === 0) {
      const next = await this.#chunks.next();
      if (next.done === true) return true;
      this.#pending = next.value;
    }
    return false;
  }
}
