import { encodeMsgpack } from "../../lib/util/encoding/msgpack.ts";
import { KvorumError } from "../../lib/util/errors.ts";
import { MAX_COPIED_BYTES, MAX_FRAME_BYTES, MAX_RPC_MESSAGE_BYTES } from "./limits.ts";

/**
 * The frame kinds. This list is append-only, because servers of different versions interoperate. A
 * peer ignores an unknown kind only if the body is an array that starts with a number.
 *
 * A frame is a 4-byte big-endian length (of the rest), a 1-byte kind and the body.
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
  keepPage: 21,
  dropPage: 22,
  diskFailed: 23,
  startHeartbeats: 24,
  stopHeartbeats: 25,
  heartbeat: 26,
  contactLost: 27,
} as const;

/** The body of a frame without fields. */
export const EMPTY_BODY: Uint8Array = encodeMsgpack([]);

export const FRAME_HEADER_BYTES = 5;
export const PART_HEADER_BYTES = 5;

/** Encodes a frame into a single buffer. */
export function encodeFrame(kind: number, body: Uint8Array): Buffer {
  const frame = allocateFrame(kind, body.byteLength);
  frame.set(body, FRAME_HEADER_BYTES);
  return frame;
}

/** Returns a frame's header, followed by room that the caller must fill with the body's start. */
function allocateFrame(kind: number, bodyBytes: number, roomBytes = bodyBytes): Buffer {
  const frame = Buffer.allocUnsafe(FRAME_HEADER_BYTES + roomBytes);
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

/** Returns the buffers that make up a frame. Only a small body is copied. */
export function encodeFrameChunks(kind: number, body: Uint8Array): Uint8Array[] {
  if (body.byteLength <= MAX_COPIED_BYTES) return [encodeFrame(kind, body)];
  return [allocateFrame(kind, body.byteLength, 0), body];
}

/**
 * Returns the header and the bytes of one part of a message that is too large for a frame. `id`
 * distinguishes interleaved messages. The first part starts with the message's frame kind: `kind`,
 * or else its first byte.
 */
export function encodePartChunks(part: {
  readonly id: number;
  readonly kind?: number | undefined;
  readonly last: boolean;
  readonly bytes: Uint8Array;
}): Uint8Array[] {
  const prefixBytes = PART_HEADER_BYTES + (part.kind === undefined ? 0 : 1);
  const header = allocateFrame(FRAME_KIND.part, prefixBytes + part.bytes.byteLength, prefixBytes);
  header.writeUInt32BE(part.id, FRAME_HEADER_BYTES);
  header[FRAME_HEADER_BYTES + 4] = part.last ? 1 : 0;
  if (part.kind !== undefined) header[FRAME_HEADER_BYTES + PART_HEADER_BYTES] = part.kind;
  return [header, part.bytes];
}

/** Encodes a stream data frame: the stream ID followed by raw bytes. */
export function encodeDataFrame(kind: number, id: number, bytes: Uint8Array): Buffer {
  const frame = allocateFrame(kind, 4 + bytes.byteLength);
  frame.writeUInt32BE(id, FRAME_HEADER_BYTES);
  frame.set(bytes, FRAME_HEADER_BYTES + 4);
  return frame;
}
