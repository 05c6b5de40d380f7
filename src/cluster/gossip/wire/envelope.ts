import { crc32 } from "node:zlib";
import { type DatagramMessage, MAX_COMPOUND_PARTS, type StreamMessage } from "../core/index.ts";
import { decryptPayload, ENCRYPTION_OVERHEAD_BYTES, encryptPayload } from "./encryption.ts";
import { TruncatedMessageError, WireError } from "./error.ts";
import {
  MAX_DECOMPRESSED_BYTES,
  MAX_ENCRYPTED_STREAM_BYTES,
  MAX_STREAM_SCAN_BYTES,
} from "./limits.ts";
import { lzwCompress, lzwDecompress } from "./lzw.ts";
import {
  decodeMessage,
  decodeStreamMessage,
  encodeStreamMessage,
  MESSAGE_TYPE,
  type PushPullProgress,
} from "./memberlist.ts";
import { GossipMsgpackWriter } from "./pack.ts";
import { bytesCodec, type Codec, structCodec, uint8Codec } from "./schema.ts";
import { GossipMsgpackReader } from "./unpack.ts";

/**
 * Maximum nesting depth of compression and compound layers. Memberlist nests only two layers. The
 * limit prevents CPU exhaustion.
 */
const MAX_MESSAGE_NESTING_DEPTH = 8;
/**
 * Maximum size of a stream message to compress. Larger ones are sent uncompressed, because
 * compressing is several times slower than a LAN transfer.
 */
const MAX_COMPRESSION_INPUT_BYTES = 32 * 1024;
/**
 * Maximum size of a decompressed datagram. Senders limit datagrams to 1,400 bytes, but receivers
 * must accept the largest UDP payload.
 */
const MAX_DECOMPRESSED_DATAGRAM_BYTES = 256 * 1024;
/** Size of the type byte and length that precede an encrypted stream message. */
const SEAL_HEADER_BYTES = 5;

const compress: Codec<{ algorithm: number; buffer: Uint8Array | undefined }> = structCodec({
  algorithm: { wire: "Algo", codec: uint8Codec },
  buffer: { wire: "Buf", codec: bytesCodec },
});
const CRC_BYTES = 5;

/** Parameters for encrypting outgoing messages. `nonce` returns 12 fresh bytes on each call. */
export interface EncryptionParams {
  readonly key: Uint8Array;
  readonly nonce: () => Uint8Array;
}

/** Parameters for decrypting incoming messages. */
export interface DecryptionParams {
  /** Keys to try, primary first. Empty if encryption is off. */
  readonly keys: readonly Uint8Array[];
  /** Whether to reject plaintext when keys are installed (`encrypt_verify_incoming`). */
  readonly verify: boolean;
}

export interface DatagramOptions {
  readonly compress: boolean;
  /** Whether to add a checksum. Requires memberlist protocol 5. */
  readonly crc: boolean;
  readonly sealing: EncryptionParams | undefined;
}

/**
 * Builds a datagram from encoded messages, applying the compound, compression, checksum and
 * encryption layers as needed.
 */
export function encodeDatagram(messages: readonly Uint8Array[], options: DatagramOptions): Buffer {
  const first = messages[0];
  let out: Uint8Array =
    messages.length === 1 && first !== undefined ? first : encodeCompoundMessage(messages);
  if (options.compress) out = compressMessage(out);
  if (options.crc) out = addCrcHeader(out);
  if (options.sealing !== undefined)
    return encryptPayload(out, {
      key: options.sealing.key,
      nonce: options.sealing.nonce(),
      version: 1,
      associated: new Uint8Array(),
    });
  return Buffer.from(out.buffer, out.byteOffset, out.byteLength);
}

/**
 * Decodes a datagram's messages in order. Malformed parts are reported to `onError` and skipped.
 */
export function decodeDatagram(
  datagram: Uint8Array,
  decryption: DecryptionParams,
  onError: (error: WireError) => void,
): readonly DatagramMessage[] {
  const messages: DatagramMessage[] = [];
  const guarded = (read: () => void): void => {
    try {
      read();
    } catch (error) {
      if (!(error instanceof WireError)) throw error;
      onError(error);
    }
  };
  guarded(() => {
    const plain = stripCrc(decryptDatagram(datagram, decryption));
    for (const part of unwrapNestedMessages(plain, MAX_DECOMPRESSED_DATAGRAM_BYTES, onError))
      guarded(() => messages.push(decodeMessage(part)));
  });
  return messages;
}

function decryptDatagram(datagram: Uint8Array, decryption: DecryptionParams): Uint8Array {
  if (decryption.keys.length === 0) return datagram;
  const plain = decryptPayload(datagram, decryption.keys, new Uint8Array());
  if (plain !== undefined) return plain;
  if (decryption.verify)
    throw new WireError("Cannot read datagram: no installed key can decrypt it");
  return datagram;
}

/**
 * Encodes a stream message with optional compression and encryption. Unlike memberlist, this
 * function does not compress large messages. Peers accept both compressed and uncompressed
 * messages.
 */
export function encodeStream(
  message: StreamMessage,
  options: { readonly compress: boolean; readonly sealing: EncryptionParams | undefined },
): Buffer {
  let out: Uint8Array = encodeStreamMessage(message);
  if (options.compress && out.length <= MAX_COMPRESSION_INPUT_BYTES)
    out = compressMessage(out, true);
  if (options.sealing === undefined) return Buffer.from(out.buffer, out.byteOffset, out.byteLength);
  const header = Buffer.alloc(SEAL_HEADER_BYTES);
  header[0] = MESSAGE_TYPE.encrypt;
  header.writeUInt32BE(ENCRYPTION_OVERHEAD_BYTES + out.length, 1);
  return Buffer.concat([
    header,
    encryptPayload(out, {
      key: options.sealing.key,
      nonce: options.sealing.nonce(),
      version: 1,
      associated: header,
    }),
  ]);
}

/** A stream was rejected before decoding. The message matches memberlist's error response. */
export class StreamRejectedError extends WireError {}

/**
 * Incrementally decodes the single message of a stream. `push` returns it once complete. After a
 * `StreamRejectedError` the caller should send an error response; after any other `WireError` it
 * should close the connection.
 */
export class StreamReader {
  readonly #decryption: DecryptionParams;
  readonly #received = new GossipMsgpackWriter(0);
  readonly #progress: PushPullProgress = { nodes: [], offset: 0 };
  /**
   * Total bytes scanned across all decode attempts. This total is limited because a peer that sends
   * one byte at a time would otherwise cause quadratic work.
   */
  #scannedBytes = 0;
  #neededBytes = 1;

  constructor(decryption: DecryptionParams) {
    this.#decryption = decryption;
  }

  push(chunk: Uint8Array, ended: boolean): StreamMessage | undefined {
    this.#received.append(chunk);
    const bytes = this.#received.bytes();
    if (bytes.length > MAX_DECOMPRESSED_BYTES)
      throw new WireError(`Cannot read stream: it is longer than ${MAX_DECOMPRESSED_BYTES} bytes`);
    if (bytes.length < this.#neededBytes && !ended) return undefined;
    this.#scannedBytes += bytes.length - this.#progress.offset;
    if (this.#scannedBytes > MAX_STREAM_SCAN_BYTES)
      throw new WireError("Cannot read stream: it arrived in too many small chunks");
    try {
      return this.#read(bytes);
    } catch (error) {
      if (!(error instanceof TruncatedMessageError) || ended) throw error;
      this.#neededBytes = error.neededBytes;
      return undefined;
    }
  }

  #read(bytes: Buffer): StreamMessage {
    if (bytes[0] === MESSAGE_TYPE.encrypt) return this.#readEncrypted(bytes);
    if (bytes.length > 0 && this.#decryption.keys.length > 0 && this.#decryption.verify)
      throw new StreamRejectedError("Encryption is configured but remote state is not encrypted");
    if (bytes[0] !== MESSAGE_TYPE.compress) return decodeStreamMessage(bytes, this.#progress);
    const unpacked = decompressMessage(bytes, MAX_DECOMPRESSED_BYTES);
    return decodeComplete(() => decodeStreamMessage(unpacked));
  }

  #readEncrypted(bytes: Buffer): StreamMessage {
    if (this.#decryption.keys.length === 0)
      throw new StreamRejectedError("Remote state is encrypted and encryption is not configured");
    if (bytes.length < SEAL_HEADER_BYTES) throw new TruncatedMessageError(SEAL_HEADER_BYTES);
    const length = bytes.readUInt32BE(1);
    if (length > MAX_ENCRYPTED_STREAM_BYTES)
      throw new StreamRejectedError(`Remote node state is larger than limit (${length})`);
    if (bytes.length < SEAL_HEADER_BYTES + length)
      throw new TruncatedMessageError(SEAL_HEADER_BYTES + length);
    const plain = decryptPayload(
      bytes.subarray(SEAL_HEADER_BYTES, SEAL_HEADER_BYTES + length),
      this.#decryption.keys,
      bytes.subarray(0, SEAL_HEADER_BYTES),
    );
    if (plain === undefined)
      throw new StreamRejectedError("No installed keys could decrypt the message");
    return decodeComplete(() =>
      plain[0] === MESSAGE_TYPE.compress
        ? decodeStreamMessage(decompressMessage(plain, MAX_DECOMPRESSED_BYTES))
        : decodeStreamMessage(plain),
    );
  }
}

/**
 * Decodes a message that has been fully received. No more bytes can arrive, so a
 * `TruncatedMessageError` is rethrown as a plain `WireError`.
 */
function decodeComplete(read: () => StreamMessage): StreamMessage {
  try {
    return read();
  } catch (error) {
    if (error instanceof TruncatedMessageError)
      throw new WireError(error.message, { cause: error });
    throw error;
  }
}

/** Returns the header size of a compound message with `parts` parts. */
function getCompoundHeaderSize(parts: number): number {
  return 2 + 2 * parts;
}

/** Combines 1 to 127 messages, each at most 65,535 bytes, into a compound message. */
function encodeCompoundMessage(parts: readonly Uint8Array[]): Buffer {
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
function addCrcHeader(message: Uint8Array): Buffer {
  const out = Buffer.allocUnsafe(CRC_BYTES + message.length);
  out[0] = MESSAGE_TYPE.hasCrc;
  out.writeUInt32BE(crc32(message), 1);
  out.set(message, CRC_BYTES);
  return out;
}

/** Verifies and removes the checksum layer, if present. */
function stripCrc(datagram: Uint8Array): Uint8Array {
  if (datagram[0] !== MESSAGE_TYPE.hasCrc || datagram.length < CRC_BYTES) return datagram;
  const inner = datagram.subarray(CRC_BYTES);
  const expected = Buffer.from(datagram.buffer, datagram.byteOffset, CRC_BYTES).readUInt32BE(1);
  if (expected !== crc32(inner)) throw new WireError("Cannot read datagram: its checksum is wrong");
  return inner;
}

/** Decompresses a message to at most `maxBytes`. */
function decompressMessage(message: Uint8Array, maxBytes: number): Buffer {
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
function unwrapNestedMessages(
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
