import { Readable } from "node:stream";

/**
 * A request body that can be read only once. `fetch` locks a stream before it has a connection, so
 * each attempt gets a generator that leaves the stream alone until the first chunk is needed.
 */
export class StreamedBody {
  /** Whether an attempt has started to read the body. */
  isUsed = false;
  readonly #source: AsyncIterable<Uint8Array>;

  private constructor(source: AsyncIterable<Uint8Array>) {
    this.#source = source;
  }

  /** Returns `undefined` unless the body is a stream. Throws `TypeError` for a consumed one. */
  static from(body: RequestInit["body"]): StreamedBody | undefined {
    if (typeof body !== "object" || body === null || !(Symbol.asyncIterator in body))
      return undefined;
    if (Readable.isDisturbed(body as Readable) || ("locked" in body && body.locked))
      throw new TypeError("The request's body is a stream that is locked, or was already read");
    return new StreamedBody(body);
  }

  async *read(): AsyncGenerator<Uint8Array> {
    this.isUsed = true;
    // Some versions of `fetch` stop reading a generator after an empty chunk.
    for await (const chunk of this.#source) if (chunk.length !== 0) yield chunk;
  }
}
