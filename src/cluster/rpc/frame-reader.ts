import { assert } from "../../lib/util/assert.ts";
import { ByteCollector } from "../../lib/util/byte-collector.ts";
import { KvorumError } from "../../lib/util/errors.ts";
import { FRAME_HEADER_BYTES, FRAME_KIND, PART_HEADER_BYTES } from "./frames.ts";
import {
  MAX_FRAME_BYTES,
  MAX_PARTIAL_MESSAGES,
  MAX_REASSEMBLY_BUFFER_BYTES,
  MAX_RPC_MESSAGE_BYTES,
} from "./limits.ts";

const NO_BYTES: Buffer = Buffer.alloc(0);
const BLOCK_BYTES = MAX_FRAME_BYTES + FRAME_HEADER_BYTES;
const MAX_FREE_BLOCKS = 32;
/**
 * Buffers that have held the parts of a message, for all connections. V8 starts full collections
 * by the volume of new buffers, and those would cost more than the rest of receiving.
 */
const freeBlocks: Buffer[] = [];

/** A frame whose header has arrived, but not all of its body. */
interface PartialFrame {
  readonly kind: number;
  readonly body: Buffer;
  /** The reusable buffer of which `body` is a view. */
  readonly block: Buffer | undefined;
  filledBytes: number;
}

interface PartialMessage {
  readonly bytes: ByteCollector;
  readonly blocks: Buffer[];
}

/**
 * Splits a byte stream into frames and reassembles multi-part messages. Throws an error with code
 * `corrupt` on an invalid length, after which the connection is unusable.
 */
export class FrameReader {
  readonly #onFrame: (kind: number, body: Buffer) => void;
  readonly #messages = new Map<number, PartialMessage>();
  #partialBytes = 0;
  #partialHeader = NO_BYTES;
  #frame: PartialFrame | undefined;
  #limit: number;

  /** `limit` is the maximum frame size. `onFrame` owns the body that it receives. */
  constructor(limit: number, onFrame: (kind: number, body: Buffer) => void) {
    this.#limit = limit;
    this.#onFrame = onFrame;
  }

  setLimit(limit: number): void {
    this.#limit = limit;
  }

  /** Reads a chunk. Of a borrowed one, it copies what it needs before it calls `onFrame`. */
  push(chunk: Buffer, isBorrowed = false): void {
    const frame = this.#frame;
    let rest = chunk;
    if (frame !== undefined) {
      const count = chunk.copy(frame.body, frame.filledBytes);
      frame.filledBytes += count;
      if (frame.filledBytes < frame.body.length) return;
      rest = chunk.subarray(count);
    }
    if (this.#partialHeader.length > 0) rest = Buffer.concat([this.#partialHeader, rest]);
    else if (isBorrowed) rest = Buffer.from(rest);
    this.#partialHeader = NO_BYTES;
    this.#frame = undefined;
    if (frame !== undefined) this.#handleFrame(frame.kind, frame.body, frame.block);
    this.#readFrames(rest);
  }

  /** Emits all complete frames, and keeps the start of the next one. */
  #readFrames(bytes: Buffer): void {
    let at = 0;
    while (bytes.length - at >= FRAME_HEADER_BYTES) {
      const length = bytes.readUInt32BE(at);
      if (length < 1 || length > this.#limit + FRAME_HEADER_BYTES)
        throw new KvorumError(
          "corrupt",
          `Cannot read frame: length ${length} is not between 1 and ${this.#limit}`,
        );
      const kind = bytes[at + 4] ?? 0;
      const body = bytes.subarray(at + FRAME_HEADER_BYTES, at + 4 + length);
      at += 4 + length;
      if (at <= bytes.length) this.#handleFrame(kind, body, undefined);
      else this.#frame = beginFrame(kind, length - 1, body);
    }
    if (at < bytes.length) this.#partialHeader = Buffer.from(bytes.subarray(at));
  }

  #handleFrame(kind: number, body: Buffer, block: Buffer | undefined): void {
    if (kind === FRAME_KIND.part) this.#handlePart(body, block);
    else this.#onFrame(kind, body);
  }

  #handlePart(body: Buffer, block: Buffer | undefined): void {
    if (body.byteLength < PART_HEADER_BYTES)
      throw new KvorumError("corrupt", "Cannot read part: it has no header");
    const id = body.readUInt32BE(0);
    const chunk = body.subarray(PART_HEADER_BYTES);
    const message: PartialMessage = this.#messages.get(id) ?? {
      bytes: new ByteCollector(),
      blocks: [],
    };
    const { bytes, blocks } = message;
    bytes.add(chunk);
    if (block !== undefined) blocks.push(block);
    this.#partialBytes += chunk.byteLength;
    if (bytes.size > MAX_RPC_MESSAGE_BYTES || this.#partialBytes > MAX_REASSEMBLY_BUFFER_BYTES)
      throw new KvorumError(
        "too-large",
        `Cannot join parts: more than ${MAX_RPC_MESSAGE_BYTES} bytes`,
      );
    if (body[4] !== 1) {
      this.#messages.set(id, message);
      if (this.#messages.size > MAX_PARTIAL_MESSAGES)
        throw new KvorumError(
          "too-large",
          `Cannot join parts: more than ${MAX_PARTIAL_MESSAGES} incomplete messages`,
        );
      return;
    }
    this.#messages.delete(id);
    this.#partialBytes -= bytes.size;
    const complete = bytes.take();
    // A message of one part is not copied, and so keeps its block.
    if (complete.buffer !== blocks[0]?.buffer) releaseBlocks(blocks, complete);
    if (complete.byteLength === 0 || complete[0] === FRAME_KIND.part)
      throw new KvorumError("corrupt", "Cannot join parts: no message in them");
    this.#onFrame(complete[0] ?? 0, complete.subarray(1));
  }
}

/** Makes blocks reusable. A block that is still in use would corrupt another message silently. */
function releaseBlocks(blocks: readonly Buffer[], message: Uint8Array): void {
  for (const block of blocks.slice(0, MAX_FREE_BLOCKS - freeBlocks.length)) {
    assert(block.buffer !== message.buffer, "a delivered message shares no reusable block");
    assert(!freeBlocks.includes(block), "a block is released once");
    freeBlocks.push(block);
  }
}

function beginFrame(kind: number, bodyBytes: number, start: Buffer): PartialFrame {
  const fillsBlock = kind === FRAME_KIND.part && bodyBytes > BLOCK_BYTES * 0.9;
  const block = fillsBlock ? (freeBlocks.pop() ?? Buffer.allocUnsafeSlow(BLOCK_BYTES)) : undefined;
  const body = block?.subarray(0, bodyBytes) ?? Buffer.allocUnsafe(bodyBytes);
  return { kind, body, block, filledBytes: start.copy(body) };
}
