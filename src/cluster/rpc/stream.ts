import { KvorumError } from "../../lib/util/errors.ts";
import { MAX_FRAME_BYTES, STREAM_WINDOW_BYTES } from "./limits.ts";

const CHUNK_BYTES = MAX_FRAME_BYTES - 64;

/**
 * The receiving end of a flow-controlled byte stream. Grants more credit only as the reader
 * consumes data.
 */
export class IncomingStream implements AsyncIterable<Uint8Array> {
  readonly #grant: (bytes: number) => void;
  readonly #abandon: () => void;
  readonly #chunks: Uint8Array[] = [];
  #waitingBytes = 0;
  #consumedBytes = 0;
  #ended = false;
  #error: Error | undefined;
  #wake: (() => void) | undefined;

  constructor(options: { readonly grant: (bytes: number) => void; readonly abandon: () => void }) {
    this.#grant = options.grant;
    this.#abandon = options.abandon;
  }

  /** Buffers a chunk. Throws an error with code `too-large` if the sender exceeded the window. */
  push(bytes: Uint8Array): void {
    if (this.#ended) return;
    this.#waitingBytes += bytes.byteLength;
    if (this.#waitingBytes > STREAM_WINDOW_BYTES + MAX_FRAME_BYTES)
      throw new KvorumError(
        "too-large",
        "Cannot receive stream: the sender exceeded the flow control window",
      );
    this.#chunks.push(bytes);
    this.#wake?.();
  }

  end(error?: Error): void {
    if (this.#ended) return;
    this.#ended = true;
    this.#error = error;
    this.#wake?.();
  }

  async *[Symbol.asyncIterator](): AsyncGenerator<Uint8Array, void, undefined> {
    try {
      for (;;) {
        const next = this.#chunks.shift();
        if (next === undefined) {
          if (this.#error !== undefined) throw this.#error;
          if (this.#ended) return;
          await new Promise<void>((resolve) => {
            this.#wake = resolve;
          });
          continue;
        }
        yield next;
        this.#onConsumed(next.byteLength);
      }
    } finally {
      if (!this.#ended) {
        this.end();
        this.#abandon();
      }
    }
  }

  #onConsumed(bytes: number): void {
    this.#waitingBytes -= bytes;
    this.#consumedBytes += bytes;
    if (this.#consumedBytes < STREAM_WINDOW_BYTES / 4) return;
    this.#grant(this.#consumedBytes);
    this.#consumedBytes = 0;
  }
}

/**
 * The sending end of a flow-controlled byte stream. Never exceeds the credit granted by the reader.
 */
export class OutgoingStream {
  #window = STREAM_WINDOW_BYTES;
  #abortError: Error | undefined;
  #wake: (() => void) | undefined;

  granted(bytes: number): void {
    this.#window += bytes;
    this.#wake?.();
  }

  /**
   * Aborts the stream after the reader or the connection is gone. `pump` rejects with this error.
   */
  abort(error: Error): void {
    this.#abortError = error;
    this.#wake?.();
  }

  /**
   * Sends all chunks through `send`. Rejects with the source's error or the one passed to `abort`.
   */
  async pump(chunks: AsyncIterable<Uint8Array>, send: (chunk: Uint8Array) => void): Promise<void> {
    for await (const chunk of chunks) {
      for (let at = 0; at < chunk.byteLength; ) {
        const slice = chunk.subarray(at, at + CHUNK_BYTES);
        await this.#waitForCredit(slice.byteLength);
        this.#window -= slice.byteLength;
        send(slice);
        at += slice.byteLength;
      }
    }
  }

  async #waitForCredit(bytes: number): Promise<void> {
    while (this.#abortError === undefined && this.#window < bytes) {
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
    }
    if (this.#abortError !== undefined) throw this.#abortError;
  }
}
