/**
 * Maximum nesting depth. Client JSON may be 1,000 levels deep, and the extra levels are for the
 * records and responses that contain it. The decoder would overflow the stack at a few thousand
 * levels.
 */
const MAX_DEPTH = 1_100;

/**
 * Maximum weight of one row or request, in which a value counts 1 and a collection 3 more. One byte
 * can encode an empty map, so a limit on bytes is not enough. The limit allows what the largest
 * HTTP body can express.
 */
const MAX_VALUE_WEIGHT = 4_500_000;
const COLLECTION_WEIGHT = 3;

/**
 * `__proto__` is a valid MessagePack key, but is unsafe for a decoder that assigns it as an object
 * property.
 */
const PROTO = Buffer.from("__proto__");

/**
 * Validates MessagePack without decoding it, and returns the first problem found. The input must be
 * exactly one complete value within the depth limit. Map keys must be strings, collection lengths
 * must fit in the remaining bytes, and the only allowed extension is `undefined` (type 0). If
 * `hasProto` is true, the caller must use a decoder that is safe for `__proto__` keys.
 */
export function checkMsgpack(bytes: Uint8Array): {
  readonly error: string | undefined;
  readonly hasProto: boolean;
  /** Whether the decoded value would take more memory than any legitimate row or request. */
  readonly isOversized: boolean;
} {
  const scanner = new MsgpackScanner(bytes);
  const error =
    scanner.value(0) ??
    (scanner.at === bytes.length ? undefined : `${bytes.length - scanner.at} trailing bytes`);
  return { error, hasProto: scanner.hasProto, isOversized: scanner.weight > MAX_VALUE_WEIGHT };
}

class MsgpackScanner {
  readonly #bytes: Uint8Array;
  at = 0;
  hasProto = false;
  weight = 0;

  constructor(bytes: Uint8Array) {
    this.#bytes = bytes;
  }

  value(depth: number): string | undefined {
    const tag = this.#bytes[this.at++];
    if (tag === undefined) return "truncated input";
    if (tag <= 0x7f || tag >= 0xe0) return undefined;
    if (tag <= 0x8f) return this.#members(tag & 0x0f, true, depth);
    if (tag <= 0x9f) return this.#members(tag & 0x0f, false, depth);
    if (tag <= 0xbf) return this.#skip(tag & 0x1f);
    return this.#tagged(tag, depth);
  }

  #tagged(tag: number, depth: number): string | undefined {
    switch (tag) {
      case 0xc0:
      case 0xc2:
      case 0xc3:
        return undefined;
      case 0xc4:
      case 0xd9:
        return this.#skip(this.#number(1));
      case 0xc5:
      case 0xda:
        return this.#skip(this.#number(2));
      case 0xc6:
      case 0xdb:
        return this.#skip(this.#number(4));
      case 0xcc:
      case 0xd0:
        return this.#skip(1);
      case 0xcd:
      case 0xd1:
        return this.#skip(2);
      case 0xca:
      case 0xce:
      case 0xd2:
        return this.#skip(4);
      case 0xcb:
      case 0xcf:
      case 0xd3:
        return this.#skip(8);
      case 0xd4:
        return this.#undefined();
      case 0xdc:
        return this.#members(this.#number(2), false, depth);
      case 0xdd:
        return this.#members(this.#number(4), false, depth);
      case 0xde:
        return this.#members(this.#number(2), true, depth);
      case 0xdf:
        return this.#members(this.#number(4), true, depth);
      default:
        return `unknown format 0x${tag.toString(16)}`;
    }
  }

  #members(count: number, pairs: boolean, depth: number): string | undefined {
    if (depth >= MAX_DEPTH) return `nested deeper than ${MAX_DEPTH}`;
    const remainingBytes = this.#bytes.length - this.at;
    if ((pairs ? count * 2 : count) > remainingBytes)
      return "a collection length exceeds the remaining input";
    this.weight += COLLECTION_WEIGHT + count;
    for (let i = 0; i < count; i++) {
      if (pairs && !this.#startsText()) return "an object key is not a string";
      if (pairs && this.#startsProto()) this.hasProto = true;
      const error = (pairs ? this.value(depth + 1) : undefined) ?? this.value(depth + 1);
      if (error !== undefined) return error;
    }
    return undefined;
  }

  #startsText(): boolean {
    const tag = this.#bytes[this.at] ?? 0;
    return (tag >= 0xa0 && tag <= 0xbf) || (tag >= 0xd9 && tag <= 0xdb);
  }

  #startsProto(): boolean {
    if (this.#bytes[this.at] !== (0xa0 | PROTO.length) || this.#bytes[this.at + 1] !== PROTO[0])
      return false;
    return PROTO.equals(this.#bytes.subarray(this.at + 1, this.at + 1 + PROTO.length));
  }

  #undefined(): string | undefined {
    if (this.#bytes[this.at] !== 0) return "unsupported extension type";
    return this.#skip(2);
  }

  /**
   * Reads a big-endian length. If the input is truncated, returns a value larger than any valid
   * length.
   */
  #number(width: number): number {
    let n = 0;
    for (let i = 0; i < width; i++)
      n = n * 256 + (this.#bytes[this.at++] ?? Number.MAX_SAFE_INTEGER);
    return n;
  }

  #skip(count: number): string | undefined {
    this.at += count;
    return this.at <= this.#bytes.length ? undefined : "truncated input";
  }
}
