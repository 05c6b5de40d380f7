import type { Writable } from "node:stream";
import { constants, createGzip, type Gzip } from "node:zlib";
import { type Clock, getChunkedSocket, writeChunk } from "../../../lib/platform/index.ts";
import { quoteJson } from "../../../lib/util/json.ts";
import type { EventStreamBody, EventStreamWriter, SharedChunk } from "./route-response.ts";

/**
 * Maximum number of unsent bytes that a streaming response buffers for a slow client, not counting
 * the largest pending write.
 */
const MAX_STREAM_BACKLOG_BYTES = 512 * 1024;

/** Formats the last server-sent event of a stream that the agent ends. */
export function formatStreamEndEvent(reason: string): string {
  return `event: end\ndata: ${quoteJson(reason)}\n\n`;
}

export const SLOW_CLIENT_EVENT = formatStreamEndEvent(
  "The client is reading too slowly; reconnect to resume",
);

export function createSharedChunk(text: string): SharedChunk {
  return { text, framed: Buffer.from(`${Buffer.byteLength(text).toString(16)}\r\n${text}\r\n`) };
}

/** Creates a compressor that emits each chunk immediately, and is freed when `response` closes. */
export function createStreamCompressor(response: Writable): Gzip {
  const compressor = createGzip({ flush: constants.Z_SYNC_FLUSH });
  response.once("close", () => compressor.destroy());
  return compressor;
}

/** Streams a response body until the stream ends or the client disconnects. */
export function sendEventStreamBody(live: EventStreamBody, response: Writable, zip: boolean): void {
  new LiveResponse(response, zip).start(live);
}

/** Enforces the backlog limit of all live streams, with or without compression. */
class LiveResponse implements EventStreamWriter {
  readonly #response: Writable;
  readonly #compressor: Gzip | undefined;
  #listener: Disposable | undefined;
  #ended = false;
  /** Text that arrived while the compressor was busy. It is compressed as one chunk. */
  #queued = "";
  #afterEncoding: (() => void)[] = [];
  /**
   * Size of the largest pending write. It does not count toward the backlog limit, so that one
   * large event does not disconnect a fast client.
   */
  #largestWrite = 0;

  constructor(response: Writable, zip: boolean) {
    this.#response = response;
    this.#compressor = zip ? createStreamCompressor(response) : undefined;
    // Avoid `pipe`, because its backpressure would make a slow client's backlog accumulate in the
    // compressor.
    this.#compressor
      ?.on("data", (chunk: Buffer) => response.write(chunk))
      .on("end", () => response.end());
    response.once("close", () => this.#stop());
  }

  start(live: EventStreamBody): void {
    this.#listener = live.listen(this);
    if (this.#ended) this.#stop();
  }

  write(text: string): boolean {
    if (this.#ended) return false;
    const backlog =
      this.#response.writableLength + (this.#compressor?.writableLength ?? 0) + this.#queued.length;
    if (backlog > MAX_STREAM_BACKLOG_BYTES + this.#largestWrite) return false;
    this.#largestWrite = Math.max(Math.min(this.#largestWrite, backlog), Buffer.byteLength(text));
    if (this.#compressor === undefined) {
      this.#response.write(text);
    } else {
      this.#queued += text;
      if (this.#compressor.writableLength === 0) this.#compressQueued();
    }
    return true;
  }

  writeShared({ text, framed }: SharedChunk): boolean {
    const socket = getChunkedSocket(this.#response);
    if (this.#ended || (socket ?? this.#response).writableNeedDrain) return false;
    // A write to the response would frame the chunk again for each client, in four pieces.
    if (socket === undefined) this.#response.write(text);
    else socket.write(framed);
    return true;
  }

  afterEncoding(run: () => void): void {
    if (this.#compressor === undefined || this.#compressor.writableLength === 0) run();
    else this.#afterEncoding.push(run);
  }

  async writeAndWait(chunk: Buffer, clock: Clock): Promise<void> {
    if (this.#compressor === undefined) return writeChunk(clock, this.#response, chunk);
    await writeChunk(clock, this.#compressor, chunk);
    // An empty write completes after the compressor's output, which precedes it.
    await writeChunk(clock, this.#response, Buffer.alloc(0));
  }

  abort(): void {
    this.#stop();
    this.#response.destroy();
  }

  end(lastText: string): void {
    if (this.#ended) return;
    const text = this.#queued + lastText;
    this.#stop();
    (this.#compressor ?? this.#response).end(text);
  }

  #compressQueued(): void {
    const text = this.#queued;
    this.#queued = "";
    this.#compressor?.write(text, () => {
      if (this.#queued !== "") this.#compressQueued();
      else for (const run of this.#afterEncoding.splice(0)) run();
    });
  }

  #stop(): void {
    this.#ended = true;
    this.#queued = "";
    this.#afterEncoding = [];
    this.#listener?.[Symbol.dispose]();
    this.#listener = undefined;
  }
}
