import { crc32 } from "node:zlib";
import { MAX_COMPOUND_PARTS } from "../core/index.ts";
import { TruncatedMessageError, WireError } from "./error.ts";
import { MAX_MESSAGE_NESTING_DEPTH } from "./limits.ts";
import { lzwCompress, lzwDecompress } from "./lzw.ts";
import { MESSAGE_TYPE } from "./memberlist.ts";
import { GossipMsgpackWriter } from "./pack.ts";
import { bytesCodec, type Codec, structCodec, uint8Codec } from "./schema.ts";
import { GossipMsgpackReader } from "./unpack.ts";

const compress: Codec<{ algorithm: number; buffer: Uint8Array | undefined }> = structCodec({
  algorithm: { wire: "Algo", codec: uint8Codec },
  buffer: { wire: "Buf", codec: bytesCodec },
});
const CRC_BYTES = 5;

/** Returns the header size of a compound message with `parts` parts. */
function getCompoundHeaderSize(parts: number): number {
  return 2 + 2 * parts;
}

/** Combines 1 to 127 messages, each at most 65,535 bytes, into a compound message. */
export function encodeCompoundMessage(parts: readonly Uint8Array[]): Buffer {
  if (parts.length === 0 || parts.length > MAX_COMPOUND_PARTS)
    throw new WireError(
      `Cannot make compound: ${parts.length} parts are not 1 to ${MAX_COMPOUND_PARTS}`,
    );
  const header = Buffer.alloc(getCompoundHeaderSize(parts.length));
  header[0] = MESSAGE_TYPE.compound;
  header[1] = parts.length;
  for (const [at, part] of parts.entries()) header.writeUInt16BE(part.length, 2 + 2 * at);
  return Buffer.concat([header, ...parts]);
}

/**
 * Returns the compressed message, or the original if compression does not reduce its size. If
 * `always` is set, always returns the compressed message, as memberlist does for streams.
 */
export function compressMessage(message: Uint8Array, always = false): Uint8Array {
  const out = new GossipMsgpackWriter(message.length);
  out.byte(MESSAGE_TYPE.compress);
  compress.write(out, { algorithm: 0, buffer: lzwCompress(message) });
  const packed = out.bytes();
  return always || packed.length < message.length ? packed : message;
}

/** Adds the checksum layer, which requires memberlist protocol 5. */
export function addCrcHeader(message: Uint8Array): Buffer {
  const out = Buffer.allocUnsafe(CRC_BYTES + message.length);
  out[0] = MESSAGE_TYPE.hasCrc;
  out.writeUInt32BE(crc32(message), 1);
  out.set(message, CRC_BYTES);
  return out;
}

/** Verifies and removes the checksum layer, if present. */
export function stripCrc(datagram: Uint8Array): Uint8Array {
  if (datagram[0] !== MESSAGE_TYPE.hasCrc || datagram.length < CRC_BYTES) return datagram;
  const inner = datagram.subarray(CRC_BYTES);
  const expected = Buffer.from(datagram.buffer, datagram.byteOffset, CRC_BYTES).readUInt32BE(1);
  if (expected !== crc32(inner)) throw new WireError("Cannot read datagram: its checksum is wrong");
  return inner;
}

/** Decompresses a message to at most `maxBytes`. */
export function decompressMessage(message: Uint8Array, maxBytes: number): Buffer {
  const { algorithm, buffer } = compress.read(new GossipMsgpackReader(message, 1));
  if (algorithm !== 0)
    throw new WireError(`Cannot unpack message: algorithm ${algorithm} is unknown`);
  const plain = lzwDecompress(buffer ?? new Uint8Array(), maxBytes);
  if (plain.length === 0) throw new WireError("Cannot unpack message: it is empty");
  return plain;
}

/**
 * Unwraps compression and compound layers and returns the inner messages in order. Malformed parts
 * are reported to `onError` and skipped.
 */
export function unwrapNestedMessages(
  message: Uint8Array,
  maxBytes: number,
  onError: (error: WireError) => void,
): readonly Uint8Array[] {
  const messages: Uint8Array[] = [];
  let budget = maxBytes;
  const visit = (part: Uint8Array, depth: number): void => {
    if (depth > MAX_MESSAGE_NESTING_DEPTH)
      throw new WireError("Cannot read message: layers nest too deep");
    if (part[0] === MESSAGE_TYPE.compress) {
      const plain = decompressMessage(part, budget);
      budget -= plain.length;
      visit(plain, depth + 1);
    } else if (part[0] === MESSAGE_TYPE.compound)
      for (const inner of compoundParts(part)) guarded(inner, depth + 1);
    else if (part.length === 0) throw new WireError("Cannot read message: a part is empty");
    else messages.push(part);
  };
  const guarded = (part: Uint8Array, depth: number): void => {
    try {
      visit(part, depth);
    } catch (error) {
      if (!(error instanceof WireError)) throw error;
      onError(error);
    }
  };
  guarded(message, 0);
  return messages;
}

function* compoundParts(message: Uint8Array): Iterable<Uint8Array> {
  const count = message[1] ?? 0;
  let at = getCompoundHeaderSize(count);
  if (message.length < at) throw new TruncatedMessageError(at);
  for (let part = 0; part < count; part++) {
    const length = ((message[2 + 2 * part] ?? 0) << 8) | (message[3 + 2 * part] ?? 0);
    if (at + length > message.length) throw new TruncatedMessageError(at + length);
    yield message.subarray(at, at + length);
    at += length;
  }
}
