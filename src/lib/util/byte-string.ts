import type { Brand } from "./brand.ts";

/**
 * Bytes stored as a JavaScript string with one code point (0 to 255) per byte.
 *
 * The store uses this for keys and values. `<` compares them in byte order, as Consul does, even
 * for invalid UTF-8. Strings are also much cheaper for the garbage collector than `Uint8Array`s,
 * which each have a backing store.
 */
export type ByteString = Brand<string, "ByteString">;

export const EMPTY_BYTES = "" as ByteString;

export function bytesToByteString(bytes: Uint8Array): ByteString {
  const buffer =
    bytes instanceof Buffer ? bytes : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  return buffer.toString("latin1") as ByteString;
}

export function byteStringToBytes(text: ByteString): Buffer {
  return Buffer.from(text, "latin1");
}

/** Encodes text as UTF-8. */
export function utf8ToByteString(text: string): ByteString {
  return (isAscii(text) ? text : Buffer.from(text, "utf8").toString("latin1")) as ByteString;
}

/** Decodes UTF-8. Invalid sequences become U+FFFD, as in Go's JSON encoder. */
export function byteStringToUtf8(text: ByteString): string {
  return isAscii(text) ? text : Buffer.from(text, "latin1").toString("utf8");
}

export function byteStringToBase64(text: ByteString): string {
  return Buffer.from(text, "latin1").toString("base64");
}

function isAscii(text: string): boolean {
  for (let at = 0; at < text.length; at++) if (text.charCodeAt(at) > 0x7f) return false;
  return true;
}
