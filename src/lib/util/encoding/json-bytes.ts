import { copyToUnpooledBuffer } from "../byte-collector.ts";
import type { ByteString } from "../byte-string.ts";

const INITIAL_CAPACITY_BYTES = 64 * 1024;
/**
 * Output of at least this size is returned without copying. Smaller output is copied so that the
 * buffer can be reused.
 */
const ZERO_COPY_MIN_BYTES = 1024 * 1024;
const ALPHABET = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
/** Maps each 12-bit value to two base64 characters, with the first in the low byte. */
const PAIRS = Uint16Array.from(
  { length: 4096 },
  (_, bits) => ALPHABET.charCodeAt(bits >> 6) | (ALPHABET.charCodeAt(bits & 63) << 8),
);
const PADDING = "=".charCodeAt(0);
const ZERO = "0".charCodeAt(0);

/**
 * Writes JSON directly into a byte buffer. For long lists, this avoids the dominant cost of joining
 * and encoding strings.
 */
export class JsonByteWriter {
  #bytes = Buffer.allocUnsafeSlow(INITIAL_CAPACITY_BYTES);
  #size = 0;

  get size(): number {
    return this.#size;
  }

  ascii(text: string): void {
    const bytes = this.#reserve(text.length);
    const from = this.#size;
    for (let at = 0; at < text.length; at++) bytes[from + at] = text.charCodeAt(at);
    this.#size = from + text.length;
  }

  text(text: string): void {
    const bytes = this.#reserve(text.length * 3);
    this.#size += bytes.write(text, this.#size, "utf8");
  }

  /** Appends a non-negative integer. */
  whole(number: number): void {
    if (number > 0x7fffffff) return this.ascii(String(number));
    const bytes = this.#reserve(10);
    let at = this.#size + countDigits(number);
    this.#size = at;
    let rest = number | 0;
    do {
      const tens = (rest / 10) | 0;
      at -= 1;
      bytes[at] = ZERO + rest - tens * 10;
      rest = tens;
    } while (rest > 0);
  }

  base64(value: ByteString): void {
    const { length } = value;
    const bytes = this.#reserve(Math.ceil(length / 3) * 4);
    const whole = length - (length % 3);
    let to = this.#size;
    for (let at = 0; at < whole; at += 3, to += 4) {
      const bits =
        (value.charCodeAt(at) << 16) | (value.charCodeAt(at + 1) << 8) | value.charCodeAt(at + 2);
      writePair(bytes, to, bits >> 12);
      writePair(bytes, to + 2, bits & 0xfff);
    }
    if (whole < length) {
      const bits =
        (value.charCodeAt(whole) << 16) |
        (whole + 1 < length ? value.charCodeAt(whole + 1) << 8 : 0);
      writePair(bytes, to, bits >> 12);
      writePair(bytes, to + 2, bits & 0xfff);
      bytes[to + 3] = PADDING;
      if (length - whole === 1) bytes[to + 2] = PADDING;
      to += 4;
    }
    this.#size = to;
  }

  /** Appends bytes that are already encoded. */
  bytes(from: Uint8Array): void {
    this.#reserve(from.length).set(from, this.#size);
    this.#size += from.length;
  }

  /** Returns the bytes written since the last call. The caller owns the result. */
  take(): Buffer {
    const written = this.#bytes.subarray(0, this.#size);
    this.#size = 0;
    if (written.length < ZERO_COPY_MIN_BYTES) return copyToUnpooledBuffer(written);
    this.#bytes = Buffer.allocUnsafeSlow(INITIAL_CAPACITY_BYTES);
    return written;
  }

  #reserve(more: number): Buffer {
    const needed = this.#size + more;
    if (needed > this.#bytes.length) {
      const larger = Buffer.allocUnsafeSlow(Math.max(needed, this.#bytes.length * 2));
      this.#bytes.copy(larger, 0, 0, this.#size);
      this.#bytes = larger;
    }
    return this.#bytes;
  }
}

function writePair(bytes: Buffer, at: number, bits: number): void {
  const pair = PAIRS[bits] as number;
  bytes[at] = pair;
  bytes[at + 1] = pair >> 8;
}

function countDigits(number: number): number {
  let digits = 1;
  for (let limit = 10; number >= limit; limit *= 10) digits += 1;
  return digits;
}
