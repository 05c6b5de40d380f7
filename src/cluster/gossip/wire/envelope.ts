import type { DatagramMessage, StreamMessage } from "../core/index.ts";
import { decryptPayload, ENCRYPTION_OVERHEAD_BYTES, encryptPayload } from "./encryption.ts";
import { TruncatedMessageError, WireError } from "./error.ts";
import {
  addCrcHeader,
  compressMessage,
  decompressMessage,
  encodeCompoundMessage,
  stripCrc,
  unwrapNestedMessages,
} from "./layers.ts";
import {
  MAX_COMPRESSION_INPUT_BYTES,
  MAX_DECOMPRESSED_BYTES,
  MAX_DECOMPRESSED_DATAGRAM_BYTES,
  MAX_ENCRYPTED_STREAM_BYTES,
  MAX_STREAM_SCAN_BYTES,
} from "./limits.ts";
import {
  decodeMessage,
  decodeStreamMessage,
  encodeStreamMessage,
  MESSAGE_TYPE,
} from "./memberlist.ts";

/** Size of the type byte and length that precede an encrypted stream message. */
const SEAL_HEADER_BYTES = 5;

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
  #bytes: Buffer = Buffer.alloc(0);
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
    this.#bytes =
      this.#bytes.length === 0
        ? Buffer.from(chunk.buffer, chunk.byteOffset, chunk.byteLength)
        : Buffer.concat([this.#bytes, chunk]);
    if (this.#bytes.length > MAX_DECOMPRESSED_BYTES)
      throw new WireError(`Cannot read stream: it is longer than ${MAX_DECOMPRESSED_BYTES} bytes`);
    if (this.#bytes.length < this.#neededBytes && !ended) return undefined;
    this.#scannedBytes += this.#bytes.length;
    if (this.#scannedBytes > MAX_STREAM_SCAN_BYTES)
      throw new WireError("Cannot read stream: it arrived in too many small chunks");
    try {
      return this.#read(this.#bytes);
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
    if (bytes[0] !== MESSAGE_TYPE.compress) return decodeStreamMessage(bytes);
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
