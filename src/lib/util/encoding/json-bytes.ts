import { copyToUnpooledBuffer } from "../byte-collector.ts";
import { type ByteString, byteStringToBase64 } from "../byte-string.ts";
import { quoteJsonBytes } from "../json.ts";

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
const QUOTE = '"'.charCodeAt(0);
/** Has 1 for each ASCII character that needs no escape. */
const IS_PLAIN = Uint8Array.from({ length: 128 }, (_, code) =>
  Number(quoteJsonBytes(String.fromCharCode(code) as ByteString).length === 3),
);
/** From this size, the speed of Node's encoder outweighs the cost of calling it. */
const NATIVE_BASE64_MIN_BYTES = 256;

/** ASCII text in little-endian words of four bytes, the last of which is padded. */
interface Literal {
  readonly words: Int32Array;
  readonly length: number;
}

export function compileLiteral(text: string): Literal {
  const padded = Buffer.from(`${text}   `);
  const length = Math.ceil(text.length / 4);
  const words = Int32Array.from({ length }, (_, at) => padded.readInt32LE(4 * at));
  return { words, length: text.length };
}

/**
 * Writes JSON directly into a byte buffer. For long lists, this avoids the dominant cost of joining
 * and encoding strings.
 */
export class JsonByteWriter {
  #bytes = Buffer.allocUnsafeSlow(INITIAL_CAPACITY_BYTES);
  #view = new DataView(this.#bytes.buffer);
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

  literal({ words, length }: Literal): void {
    this.#reserve(4 * words.length);
    const view = this.#view;
    const from = this.#size;
    for (let at = 0; at < words.length; at++)
      view.setInt32(from + 4 * at, words[at] as number, true);
    this.#size = from + length;
  }

  /** Appends a JSON string, as `quoteJsonBytes` writes it. */
  quoted(text: ByteString): void {
    const bytes = this.#reserve(text.length + 2);
    let to = this.#size;
    bytes[to++] = QUOTE;
    for (let at = 0; at < text.length; at++) {
      const code = text.charCodeAt(at);
      if (IS_PLAIN[code] !== 1) return this.#writeUtf8(quoteJsonBytes(text));
      bytes[to++] = code;
    }
    bytes[to++] = QUOTE;
    this.#size = to;
  }

  #writeUtf8(text: string): void {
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
    if (length >= NATIVE_BASE64_MIN_BYTES) {
      this.#size += bytes.write(byteStringToBase64(value), this.#size, "latin1");
      return;
    }
    const view = this.#view;
    const whole = length - (length % 3);
    let to = this.#size;
    for (let at = 0; at < whole; at += 3, to += 4) {
      const bits =
        (value.charCodeAt(at) << 16) | (value.charCodeAt(at + 1) << 8) | value.charCodeAt(at + 2);
      view.setInt32(to, toBase64Word(bits), true);
    }
    if (whole < length) {
      const bits =
        (value.charCodeAt(whole) << 16) |
        (whole + 1 < length ? value.charCodeAt(whole + 1) << 8 : 0);
      view.setInt32(to, toBase64Word(bits), true);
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
    this.#view = new DataView(this.#bytes.buffer);
    return written;
  }

  #reserve(more: number): Buffer {
    const needed = this.#size + more;
    if (needed > this.#bytes.length) {
      const larger = Buffer.allocUnsafeSlow(Math.max(needed, this.#bytes.length * 2));
      this.#bytes.copy(larger, 0, 0, this.#size);
      this.#bytes = larger;
      this.#view = new DataView(larger.buffer);
    }
    return this.#bytes;
  }
}

/** Returns the four characters for 24 bits, with the first in the low byte. */
function toBase64Word(bits: number): number {
  return (PAIRS[bits >> 12] as number) | ((PAIRS[bits & 0xfff] as number) << 16);
}

function countDigits(number: number): number {
  let digits = 1;
  for (let limit = 10; number >= limit; limit *= 10) digits += 1;
  return digits;
}
