import { ByteCollector } from "../../lib/util/byte-collector.ts";
import { encodeMsgpack } from "../../lib/util/encoding/msgpack.ts";
import { KvorumError } from "../../lib/util/errors.ts";
import {
  MAX_FRAME_BYTES,
  MAX_PARTIAL_MESSAGES,
  MAX_REASSEMBLY_BUFFER_BYTES,
  MAX_RPC_MESSAGE_BYTES,
} from "./limits.ts";

/**
 * The frame kinds. This list is append-only, because servers of different versions interoperate. A
 * frame is a 4-byte big-endian length (of the rest), a 1-byte kind and the body.
 */
export const FRAME_KIND = {
  hello: 1,
  refuse: 2,
  call: 3,
  reply: 4,
  fail: 5,
  cancel: 6,
  raft: 7,
  part: 8,
  ping: 9,
  pong: 10,
  book: 11,
  open: 12,
  dataUp: 13,
  endUp: 14,
  creditUp: 15,
  dataDown: 16,
  endDown: 17,
  creditDown: 18,
  retire: 19,
  page: 20,
} as const;

const headerBytes = 5;
const partHeaderBytes = 5;

/** Encodes a frame into a single buffer. */
export function encodeFrame(kind: number, body: Uint8Array): Buffer {
  const frame = allocateFrame(kind, body.byteLength);
  frame.set(body, headerBytes);
  return frame;
}

/** Returns a frame with its header. The caller must fill in the body. */
function allocateFrame(kind: number, bodyBytes: number): Buffer {
  const frame = Buffer.allocUnsafe(headerBytes + bodyBytes);
  frame.writeUInt32BE(bodyBytes + 1, 0);
  frame[4] = kind;
  return frame;
}

/**
 * Encodes the body of a request or response. Throws an error with code `too-large` if it exceeds
 * the peer's limit, because the peer would close the connection and fail all other calls on it.
 */
export function encodeMessage(fields: readonly unknown[], what: "Answer" | "Request"): Buffer {
  const body = encodeMsgpack(fields);
  if (body.byteLength > MAX_RPC_MESSAGE_BYTES - 1)
    throw new KvorumError("too-large", `${what} of ${body.byteLength} bytes is too large`);
  return body;
}

/** Reports whether a message of this size fits in one frame. */
export function fitsInFrame(bodyBytes: number): boolean {
  return bodyBytes + 1 <= MAX_FRAME_BYTES;
}

/**
 * Encodes one part of a message that is too large for a frame. `id` distinguishes interleaved
 * messages. The first part starts with the message's frame kind: `kind`, or else its first byte.
 */
export function encodeFragmentFrame(part: {
  readonly id: number;
  readonly kind?: number | undefined;
  readonly last: boolean;
  readonly bytes: Uint8Array;
}): Buffer {
  const prefixBytes = partHeaderBytes + (part.kind === undefined ? 0 : 1);
  const frame = allocateFrame(FRAME_KIND.part, prefixBytes + part.bytes.byteLength);
  frame.writeUInt32BE(part.id, headerBytes);
  frame[headerBytes + 4] = part.last ? 1 : 0;
  if (part.kind !== undefined) frame[headerBytes + partHeaderBytes] = part.kind;
  frame.set(part.bytes, headerBytes + prefixBytes);
  return frame;
}

/** Encodes a stream data frame: the stream ID followed by raw bytes. */
export function encodeDataFrame(kind: number, id: number, bytes: Uint8Array): Buffer {
  const frame = allocateFrame(kind, 4 + bytes.byteLength);
  frame.writeUInt32BE(id, headerBytes);
  frame.set(bytes, headerBytes + 4);
  return frame;
}

/**
 * Splits a byte stream into frames and reassembles multi-part messages. Throws an error with code
 * `corrupt` on an invalid length, after which the connection is unusable.
 */
export class FrameReader {
  readonly #onFrame: (kind: number, body: Buffer) => void;
  readonly #parts = new Map<number, ByteCollector>();
  #partialBytes = 0;
  readonly #buffered = new ByteCollector();
  /** Number of buffered bytes needed before parsing can continue. */
  #needed = headerBytes;
  #limit: number;

  /**
   * Creates a reader whose initial maximum frame size is `limit`. Use `setLimit` to change the
   * maximum.
   */
  constructor(limit: number, onFrame: (kind: number, body: Buffer) => void) {
    this.#limit = limit;
    this.#onFrame = onFrame;
  }

  setLimit(limit: number): void {
    this.#limit = limit;
  }

  push(bytes: Buffer): void {
    this.#buffered.add(bytes);
    if (this.#buffered.size < this.#needed) return;
    const joined = this.#buffered.take();
    const consumed = this.#readFrames(joined);
    if (consumed < joined.length) this.#buffered.add(joined.subarray(consumed));
  }

  /** Emits all complete frames and returns the number of bytes consumed. */
  #readFrames(bytes: Buffer): number {
    let at = 0;
    for (;;) {
      if (bytes.byteLength - at < headerBytes) {
        this.#needed = headerBytes;
        return at;
      }
      const length = bytes.readUInt32BE(at);
      if (length < 1 || length > this.#limit + headerBytes)
        throw new KvorumError(
          "corrupt",
          `Cannot read frame: length ${length} is not between 1 and ${this.#limit}`,
        );
      if (bytes.byteLength - at < 4 + length) {
        this.#needed = 4 + length;
        return at;
      }
      this.#handleFrame(bytes[at + 4] ?? 0, bytes.subarray(at + headerBytes, at + 4 + length));
      at += 4 + length;
    }
  }

  #handleFrame(kind: number, body: Buffer): void {
    if (kind === FRAME_KIND.part) this.#handlePart(body);
    else this.#onFrame(kind, body);
  }

  #handlePart(body: Buffer): void {
    if (body.byteLength < partHeaderBytes)
      throw new KvorumError("corrupt", "Cannot read part: it has no header");
    const id = body.readUInt32BE(0);
    const chunk = body.subarray(partHeaderBytes);
    const message = this.#parts.get(id) ?? new ByteCollector();
    message.add(chunk);
    this.#partialBytes += chunk.byteLength;
    if (message.size > MAX_RPC_MESSAGE_BYTES || this.#partialBytes > MAX_REASSEMBLY_BUFFER_BYTES)
      throw new KvorumError(
        "too-large",
        `Cannot join parts: more than ${MAX_RPC_MESSAGE_BYTES} bytes`,
      );
    if (body[4] !== 1) {
      this.#parts.set(id, message);
      if (this.#parts.size > MAX_PARTIAL_MESSAGES)
        throw new KvorumError(
          "too-large",
          `Cannot join parts: more than ${MAX_PARTIAL_MESSAGES} incomplete messages`,
        );
      return;
    }
    this.#parts.delete(id);
    this.#partialBytes -= message.size;
    const complete = message.take();
    if (complete.byteLength === 0 || complete[0] === FRAME_KIND.part)
      throw new KvorumError("corrupt", "Cannot join parts: no message in them");
    this.#onFrame(complete[0] ?? 0, complete.subarray(1));
  }
}
