import type { FileHandle } from "node:fs/promises";
import { setImmediate as nextTick } from "node:timers/promises";

/** How far a streamed list is read ahead of its consumer: in memory, then in a temporary file. */
const MAX_READ_AHEAD_MEMORY_BYTES = 32 * 1024 * 1024;
const MAX_READ_AHEAD_FILE_BYTES = 4 * 1024 * 1024 * 1024;

/**
 * Yields the chunks of a response while receiving it at full speed. A server keeps a list's version
 * of the store only for a limited time, and socket buffers hide a slow reader's progress from it.
 * `open` gets a signal that aborts when the consumer stops.
 */
export async function* readAhead(
  open: (signal: AbortSignal) => AsyncIterable<Buffer>,
  maxMemoryBytes: number = MAX_READ_AHEAD_MEMORY_BYTES,
): AsyncGenerator<Buffer> {
  await using buffer = new ReadAheadBuffer(open, maxMemoryBytes);
  for (let chunk = await buffer.next(); chunk !== undefined; chunk = await buffer.next()) {
    yield chunk;
    // Let the socket be read even if the consumer does no I/O.
    await nextTick();
  }
}

/** Reads back a chunk that was written to the file. */
type SpilledChunk = () => Promise<Buffer>;

class ReadAheadBuffer implements AsyncDisposable {
  readonly #chunks: (Buffer | SpilledChunk)[] = [];
  readonly #stop = new AbortController();
  readonly #receiving: Promise<void>;
  #freeMemoryBytes: number;
  #file: Promise<FileHandle> | undefined;
  #fileBytes = 0;
  #hasEnded = false;
  #wakeConsumer: (() => void) | undefined;
  #wakeReceiver: (() => void) | undefined;

  constructor(open: (signal: AbortSignal) => AsyncIterable<Buffer>, maxMemoryBytes: number) {
    this.#freeMemoryBytes = maxMemoryBytes;
    this.#receiving = this.#receive(open(this.#stop.signal));
    const end = (): void => {
      this.#hasEnded = true;
      this.#wakeConsumer?.();
    };
    this.#receiving.then(end, end);
  }

  /** Returns the next chunk, or `undefined` at the end. Rejects there if the response failed. */
  async next(): Promise<Buffer | undefined> {
    if (this.#chunks.length === 0 && !this.#hasEnded)
      await new Promise<void>((resolve) => {
        this.#wakeConsumer = resolve;
      });
    const chunk = this.#chunks.shift();
    if (chunk === undefined) return this.#receiving.then(() => undefined);
    if (typeof chunk === "function") return chunk();
    this.#freeMemoryBytes += chunk.length;
    this.#wakeReceiver?.();
    return chunk;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    if (!this.#hasEnded) this.#stop.abort();
    this.#wakeReceiver?.();
    await Promise.allSettled([this.#receiving]);
    await Promise.allSettled([this.#file?.then((file) => file.close())]);
  }

  async #receive(source: AsyncIterable<Buffer>): Promise<void> {
    const { signal } = this.#stop;
    for await (const chunk of source) {
      const spilled = this.#freeMemoryBytes > 0 ? undefined : await this.#spill(chunk);
      while (spilled === undefined && this.#freeMemoryBytes <= 0 && !signal.aborted)
        await new Promise<void>((resolve) => {
          this.#wakeReceiver = resolve;
        });
      if (signal.aborted) return;
      if (spilled === undefined) this.#freeMemoryBytes -= chunk.length;
      this.#chunks.push(spilled ?? chunk);
      this.#wakeConsumer?.();
    }
  }

  /** Writes a chunk to the file. Returns `undefined` if the file is full or cannot be written. */
  async #spill(chunk: Buffer): Promise<SpilledChunk | undefined> {
    const { length } = chunk;
    const position = this.#fileBytes;
    if (position + length > MAX_READ_AHEAD_FILE_BYTES) return undefined;
    try {
      this.#file ??= openUnlinkedFile();
      const file = await this.#file;
      const { bytesWritten } = await file.write(chunk, 0, length, position);
      if (bytesWritten < length) return undefined;
      this.#fileBytes += length;
      return async () => (await file.read(Buffer.alloc(length), 0, length, position)).buffer;
    } catch {
      return undefined;
    }
  }
}

/** Opens a private temporary file that disappears when it is closed. */
async function openUnlinkedFile(): Promise<FileHandle> {
  // Imported lazily because most commands never need the file.
  const { mkdtemp, open, rm } = await import("node:fs/promises");
  const { tmpdir } = await import("node:os");
  const directory = await mkdtemp(`${tmpdir()}/kvorum-list-`);
  try {
    return await open(`${directory}/chunks`, "wx+", 0o600);
  } finally {
    await rm(directory, { recursive: true });
  }
}
