import { TruncatedMessageError, WireError } from "./error.ts";

/** Maximum nesting depth when skipping an unknown field. */
const MAX_UNKNOWN_FIELD_DEPTH = 16;

/**
 * Reads MessagePack with the same type coercions as go-msgpack 0.5.5. Any other type mismatch
 * throws `WireError`. Nil decodes as the zero value. Declared lengths are checked against the input
 * size before memory is allocated.
 */
export class GossipMsgpackReader {
  readonly #bytes: Buffer;
  #at: number;

  constructor(bytes: Uint8Array, at = 0) {
    this.#bytes = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
    this.#at = at;
  }

  /** Offset of the next value. */
  get position(): number {
    return this.#at;
  }

  text(): string {
    const from = this.#takeBlob(false);
    return this.#bytes.toString("utf8", from, this.#at);
  }

  /**
   * Reads a byte string and returns a copy. Returns `undefined` if the value is nil or empty,
   * because peers do not distinguish the two.
   */
  raw(): Uint8Array | undefined {
    const tag = this.#peek();
    if ((tag & 0xf0) === 0x90 || tag === 0xdc || tag === 0xdd) return this.#byteList();
    const from = this.#takeBlob(true);
    return from === this.#at ? undefined : new Uint8Array(this.#bytes.subarray(from, this.#at));
  }

  bool(): boolean {
    const tag = this.#byte();
    if (tag === 0xc3 || tag === 0x01) return true;
    if (tag === 0xc2 || tag === 0x00 || tag === 0xc0) return false;
    throw this.#typeError("a boolean", tag);
  }

  float(): number {
    const tag = this.#peek();
    if (tag === 0xcb || tag === 0xca) {
      this.#at++;
      return tag === 0xcb
        ? this.#bytes.readDoubleBE(this.#take(8))
        : this.#bytes.readFloatBE(this.#take(4));
    }
    return Number(this.#integer());
  }

  /** Reads an unsigned integer up to `max`. */
  unsigned(max: number): number {
    const value = this.#integer();
    if (value < 0n || value > BigInt(max))
      throw new WireError(
        `Cannot read message: integer ${value} at byte ${this.#at} is out of range`,
      );
    return Number(value);
  }

  uint64(): bigint {
    const value = this.#integer();
    if (value < 0n)
      throw new WireError(`Cannot read message: integer ${value} at byte ${this.#at} is negative`);
    return value;
  }

  int64(): bigint {
    const value = this.#integer();
    if (value >= 1n << 63n)
      throw new WireError(
        `Cannot read message: integer ${value} at byte ${this.#at} is out of range`,
      );
    return value;
  }

  /** Reads a map header and returns the number of pairs, or 0 for nil. */
  map(): number {
    return this.#count("a map", 0x80, 0xde, 2);
  }

  /**
   * Reads a list header and returns the length, or `undefined` for nil. A map is read as a flat
   * list of keys and values.
   */
  list(): number | undefined {
    const tag = this.#peek();
    if (tag === 0xc0) {
      this.#at++;
      return undefined;
    }
    if ((tag & 0xf0) === 0x80 || tag === 0xde || tag === 0xdf) return this.map() * 2;
    return this.#count("a list", 0x90, 0xdc, 1);
  }

  /** Returns whether the next value is a list. A struct may be encoded as a list or a map. */
  isList(): boolean {
    const tag = this.#peek();
    return (tag & 0xf0) === 0x90 || tag === 0xdc || tag === 0xdd;
  }

  isNil(): boolean {
    return this.#peek() === 0xc0;
  }

  /** Skips one value of any type. */
  skip(depth = 0): void {
    if (depth > MAX_UNKNOWN_FIELD_DEPTH)
      throw new WireError("Cannot read message: a value nests too deep");
    const tag = this.#peek();
    if (tag < 0x80 || tag >= 0xe0 || tag === 0xc0 || tag === 0xc2 || tag === 0xc3) this.#at++;
    else if (tag < 0x90 || tag === 0xde || tag === 0xdf) this.#skipMany(this.map() * 2, depth);
    else if (tag < 0xa0 || tag === 0xdc || tag === 0xdd) this.#skipMany(this.list() ?? 0, depth);
    else if (tag < 0xc0 || (tag >= 0xd9 && tag <= 0xdb) || (tag >= 0xc4 && tag <= 0xc6))
      this.#takeBlob(true);
    else if (tag === 0xca || tag === 0xcb || (tag >= 0xcc && tag <= 0xd3)) this.float();
    else this.#skipExt(tag);
  }

  #skipMany(count: number, depth: number): void {
    for (let at = 0; at < count; at++) this.skip(depth + 1);
  }

  #skipExt(tag: number): void {
    this.#at++;
    if (tag >= 0xd4 && tag <= 0xd8) this.#take(1 + (1 << (tag - 0xd4)));
    else if (tag >= 0xc7 && tag <= 0xc9) this.#take(this.#length(tag - 0xc7) + 1);
    else throw this.#typeError("a value", tag);
  }

  /** Moves past a string of bytes, and returns the offset of its first byte. Nil is empty. */
  #takeBlob(allowBin: boolean): number {
    const tag = this.#byte();
    if (tag === 0xc0) return this.#at;
    let length: number;
    if ((tag & 0xe0) === 0xa0) length = tag & 0x1f;
    else if (tag >= 0xd9 && tag <= 0xdb) length = this.#length(tag - 0xd9);
    else if (allowBin && tag >= 0xc4 && tag <= 0xc6) length = this.#length(tag - 0xc4);
    else throw this.#typeError(allowBin ? "bytes" : "text", tag);
    return this.#take(length);
  }

  #byteList(): Uint8Array | undefined {
    const count = this.list() ?? 0;
    const bytes = new Uint8Array(count);
    for (let at = 0; at < count; at++) bytes[at] = this.unsigned(0xff);
    return count === 0 ? undefined : bytes;
  }

  /** Reads a length prefix. A `size` of 0, 1 or 2 selects a prefix of 1, 2 or 4 bytes. */
  #length(size: number): number {
    if (size === 0) return this.#bytes.readUInt8(this.#take(1));
    return size === 1
      ? this.#bytes.readUInt16BE(this.#take(2))
      : this.#bytes.readUInt32BE(this.#take(4));
  }

  #count(what: string, fix: number, wide: number, valuesEach: number): number {
    const tag = this.#byte();
    if (tag === 0xc0) return 0;
    let count: number;
    if ((tag & 0xf0) === fix) count = tag & 0x0f;
    else if (tag === wide || tag === wide + 1) count = this.#length(tag - wide + 1);
    else throw this.#typeError(what, tag);
    // each value takes at least one byte
    if (count * valuesEach > this.#bytes.length - this.#at)
      throw new TruncatedMessageError(this.#at + count * valuesEach);
    return count;
  }

  #integer(): bigint {
    const tag = this.#byte();
    if (tag < 0x80) return BigInt(tag);
    if (tag >= 0xe0) return BigInt(tag - 0x100);
    switch (tag) {
      case 0xc0:
        return 0n;
      case 0xcc:
        return BigInt(this.#bytes.readUInt8(this.#take(1)));
      case 0xcd:
        return BigInt(this.#bytes.readUInt16BE(this.#take(2)));
      case 0xce:
        return BigInt(this.#bytes.readUInt32BE(this.#take(4)));
      case 0xcf:
        return this.#bytes.readBigUInt64BE(this.#take(8));
      case 0xd0:
        return BigInt(this.#bytes.readInt8(this.#take(1)));
      case 0xd1:
        return BigInt(this.#bytes.readInt16BE(this.#take(2)));
      case 0xd2:
        return BigInt(this.#bytes.readInt32BE(this.#take(4)));
      case 0xd3:
        return this.#bytes.readBigInt64BE(this.#take(8));
      default:
        throw this.#typeError("an integer", tag);
    }
  }

  #peek(): number {
    const tag = this.#bytes[this.#at];
    if (tag === undefined) throw new TruncatedMessageError(this.#at + 1);
    return tag;
  }

  #byte(): number {
    const tag = this.#peek();
    this.#at++;
    return tag;
  }

  #take(count: number): number {
    const from = this.#at;
    if (from + count > this.#bytes.length) throw new TruncatedMessageError(from + count);
    this.#at = from + count;
    return from;
  }

  #typeError(expected: string, tag: number): WireError {
    return new WireError(
      `Cannot read message: byte ${this.#at - 1} is 0x${tag.toString(16)}, which does not begin ${expected}`,
    );
  }
}
