import type { Writable } from "node:stream";
import { promisify } from "node:util";
import { constants, deflateRaw } from "node:zlib";
import { ByteCollector, copyToUnpooledBuffer } from "../util/byte-collector.ts";
import { CancelledError, KvorumError } from "../util/errors.ts";
import { indentJson } from "../util/json.ts";
import { isRecurring } from "../util/memoize.ts";
import type { PageStream } from "../util/page-stream.ts";
import { prepareCrc32Append } from "./crc32-append.ts";
import { runPageStep } from "./event-loop/page-scheduler.ts";
import type { Clock } from "./interfaces.ts";

/** Time that a client has to accept one chunk of a streamed response before it is disconnected. */
const STREAM_WRITE_TIMEOUT_MS = 60_000;

/** A response body in chunks. Each chunk ends between two JSON tokens. */
export type JsonStream = PageStream<Buffer>;

export interface JsonListFormat<Row> {
  /** Returns the JSON text of a row, or an empty string to omit the row. */
  readonly writeRow: (row: Row) => string;
  /** A faster equivalent of `writeRow` for a whole page, with a comma before each row. */
  readonly writePage?: (rows: readonly Row[]) => Buffer;
  /** The text before the first row and after the last. The defaults are `[` and `]`. */
  readonly open?: string;
  readonly close?: string | (() => string);
  /**
   * Set if many streams receive the same page objects. A page that recurs then keeps its encoded
   * and compressed forms, for each `writeRow` function.
   */
  readonly sharesPages?: boolean;
}

/** The rows of a page as JSON, after `prefix`. It has no bytes if all rows are omitted. */
interface EncodedPage {
  readonly prefix: string;
  readonly chunk: Buffer;
}

/** `null` marks a page that was encoded only once. See `memoizeRecurring` for the reason. */
const sharedPages = new WeakMap<object, WeakMap<object, EncodedPage | null>>();

/** A chunk as a part of a gzip member. */
interface GzipBlock {
  readonly bytes: Buffer;
  readonly appendChecksum: (previous: number) => number;
}

/** The compressed form of each shared chunk, or `undefined` until a client asks for it. */
const sharedBlocks = new WeakMap<Buffer, Promise<GzipBlock> | undefined>();

/** Encodes pages of rows as one JSON list, one page per step of the shared time slice. */
export function encodeJsonList<Row>(
  clock: Clock,
  pages: PageStream<readonly Row[]>,
  format: JsonListFormat<Row>,
): JsonStream {
  const { open = "[", close = "]" } = format;
  let state: "empty" | "open" | "closed" = "empty";
  return {
    async next() {
      while (state !== "closed") {
        const page = await pages.next();
        if (page === undefined) {
          const end = typeof close === "string" ? close : close();
          const text = state === "empty" ? open + end : end;
          state = "closed";
          return Buffer.from(text);
        }
        const prefix = state === "open" ? "," : open;
        const chunk = await runPageStep(clock, () => encodePage(page, prefix, format));
        if (chunk.length === 0) continue;
        state = "open";
        return chunk;
      }
      return undefined;
    },
    [Symbol.dispose]: () => pages[Symbol.dispose](),
  };
}

/** Encodes the rows of a page after `prefix`, or returns no bytes if all of them are omitted. */
function encodePage<Row>(
  page: readonly Row[],
  prefix: string,
  { writeRow, writePage, sharesPages }: JsonListFormat<Row>,
): Buffer {
  const known = sharedPages.get(writeRow)?.get(page);
  if (known?.prefix === prefix) return known.chunk;
  const encoded = known ?? { prefix: ",", chunk: writePage?.(page) ?? writeRows(page, writeRow) };
  const chunk = replacePrefix(encoded, prefix);
  if (sharesPages === true) {
    const recurs = known !== undefined || isRecurring(page);
    const pages = sharedPages.get(writeRow) ?? new WeakMap();
    sharedPages.set(writeRow, pages.set(page, recurs ? { prefix, chunk } : null));
    if (recurs) sharedBlocks.set(chunk, undefined);
  }
  return chunk;
}

function replacePrefix({ prefix: previous, chunk }: EncodedPage, prefix: string): Buffer {
  if (prefix === previous || chunk.length === 0) return chunk;
  return Buffer.concat([Buffer.from(prefix), chunk.subarray(Buffer.byteLength(previous))]);
}

function writeRows<Row>(rows: readonly Row[], writeRow: (row: Row) => string): Buffer {
  let text = "";
  for (const row of rows) {
    const json = writeRow(row);
    if (json !== "") text += `,${json}`;
  }
  return Buffer.from(text);
}

/** Indents a stream as `indentJson` would indent its whole text, and appends a newline. */
export function indentJsonStream(clock: Clock, json: JsonStream, indent?: string): JsonStream {
  const position = { depth: 0 };
  let hasEnded = false;
  return {
    async next() {
      if (hasEnded) return undefined;
      const chunk = await json.next();
      hasEnded = chunk === undefined;
      if (chunk === undefined) return Buffer.from("\n");
      return runPageStep(clock, () => Buffer.from(indentJson(chunk.toString(), indent, position)));
    },
    [Symbol.dispose]: () => json[Symbol.dispose](),
  };
}

const GZIP_HEADER = Buffer.from([0x1f, 0x8b, 8, 0, 0, 0, 0, 0, 0, 3]);
/** Shorter chunks, such as a closing bracket, are not worth a call to the thread pool. */
const MIN_DEFLATED_BYTES = 64;
/** A page compresses to a few kilobytes, and each write costs a system call. */
const MIN_GZIP_WRITE_BYTES = 32 * 1024;
const deflateRawAsync = promisify(deflateRaw);
let lastDeflate: Promise<unknown> = Promise.resolve();

/**
 * Compresses a stream as one gzip member (RFC 1952). Each chunk is deflated on its own, so that
 * streams can share the result and a waiting stream holds no compressor.
 */
export function gzipJsonStream(json: JsonStream): JsonStream {
  let checksum = 0;
  let size = 0;
  let state: "new" | "open" | "closed" = "new";
  const readBlock = async (): Promise<Buffer> => {
    if (state === "new") {
      state = "open";
      return GZIP_HEADER;
    }
    const chunk = await json.next();
    if (chunk === undefined) {
      state = "closed";
      // An empty final block, then the checksum and the size.
      const trailer = Buffer.from([3, 0, 0, 0, 0, 0, 0, 0, 0, 0]);
      trailer.writeUInt32LE(checksum, 2);
      trailer.writeUInt32LE(size % 2 ** 32, 6);
      return trailer;
    }
    const { bytes, appendChecksum } = await getGzipBlock(chunk);
    checksum = appendChecksum(checksum);
    size += chunk.length;
    return bytes;
  };
  return {
    async next() {
      const blocks = new ByteCollector();
      while (state !== "closed" && blocks.size < MIN_GZIP_WRITE_BYTES)
        blocks.add(await readBlock());
      return blocks.size === 0 ? undefined : blocks.take();
    },
    [Symbol.dispose]: () => json[Symbol.dispose](),
  };
}

function getGzipBlock(chunk: Buffer): Promise<GzipBlock> {
  const block = sharedBlocks.get(chunk) ?? createGzipBlock(chunk);
  if (sharedBlocks.has(chunk)) sharedBlocks.set(chunk, block);
  return block;
}

async function createGzipBlock(chunk: Buffer): Promise<GzipBlock> {
  const appendChecksum = prepareCrc32Append(chunk);
  if (chunk.length < MIN_DEFLATED_BYTES) return { bytes: createStoredBlock(chunk), appendChecksum };
  // zlib returns a view of an output buffer that is as large as the chunk.
  return { bytes: copyToUnpooledBuffer(await deflateChunk(chunk)), appendChecksum };
}

/** Wraps fewer than 256 bytes in an uncompressed block (RFC 1951 §3.2.4). */
function createStoredBlock(chunk: Buffer): Buffer {
  return Buffer.concat([Buffer.from([0, chunk.length, 0, 0xff - chunk.length, 0xff]), chunk]);
}

/**
 * Deflates a chunk in the thread pool. Chunks take turns on one thread, because the Raft log's
 * writes would otherwise queue behind them.
 */
function deflateChunk(chunk: Buffer): Promise<Buffer> {
  const deflate = (): Promise<Buffer> =>
    deflateRawAsync(chunk, {
      level: constants.Z_BEST_SPEED,
      finishFlush: constants.Z_SYNC_FLUSH,
      chunkSize: Math.max(chunk.length, constants.Z_DEFAULT_CHUNK),
    });
  const block = lastDeflate.then(deflate, deflate);
  lastDeflate = block;
  return block;
}

/**
 * Writes a stream to a response and ends the response. Asks for a chunk only after the previous one
 * has left the process. On any failure, destroys the response, so that the client cannot mistake a
 * truncated body for a complete one, and rejects: with `CancelledError` if the client left, and
 * with code `timeout` if it stopped reading.
 */
export async function sendJsonStream(
  clock: Clock,
  json: JsonStream,
  response: Writable,
): Promise<void> {
  using chunks = json;
  const release = (): void => chunks[Symbol.dispose]();
  response.once("close", release);
  // A loop variable would keep each chunk alive while the next one is built. It would then reach the
  // old generation, where every 64 MiB of buffers cause a full garbage collection.
  const sendNextChunk = async (): Promise<boolean> => {
    const chunk = await chunks.next();
    if (chunk !== undefined) await writeChunk(clock, response, chunk);
    return chunk !== undefined;
  };
  try {
    while (await sendNextChunk());
    response.end();
  } catch (error) {
    const hasClientLeft = response.destroyed && error instanceof KvorumError;
    response.destroy();
    throw hasClientLeft ? new CancelledError() : error;
  } finally {
    response.removeListener("close", release);
  }
}

/** Writes a chunk and waits until it has left the process. Rejects like `sendJsonStream`. */
export function writeChunk(clock: Clock, response: Writable, chunk: Buffer): Promise<void> {
  return new Promise((resolve, reject) => {
    if (response.destroyed) return reject(new CancelledError());
    const settle = (error?: Error): void => {
      timeout[Symbol.dispose]();
      response.removeListener("close", onClose);
      if (error === undefined) resolve();
      else reject(error);
    };
    const onClose = (): void => settle(new CancelledError());
    const timeout = clock.after(STREAM_WRITE_TIMEOUT_MS, () => {
      const message = `The client read nothing for ${STREAM_WRITE_TIMEOUT_MS / 1000} s`;
      settle(new KvorumError("timeout", message));
    });
    response.once("close", onClose);
    response.write(chunk, (error) => (error ? onClose() : settle()));
  });
}
