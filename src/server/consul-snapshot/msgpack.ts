import type { ByteString } from "../../lib/util/byte-string.ts";
import { KvorumError } from "../../lib/util/errors.ts";
import { MAX_NESTING_DEPTH, MAX_RECORD_VALUES } from "./limits.ts";

/** A decoded value. Strings hold raw bytes, and only integers beyond 2^53 are bigints. */
export type MsgpackValue =
  | null
  | boolean
  | number
  | bigint
  | ByteString
  | readonly MsgpackValue[]
  | ReadonlyMap<ByteString, MsgpackValue>;

/** The input ends in the middle of a value. */
export class IncompleteValueError extends KvorumError {
  override readonly name = "IncompleteValueError";
  constructor() {
    super("corrupt", "unexpected end of data");
  }
}

/** Decodes consecutive MessagePack values. Throws `KvorumError` with code `corrupt`. */
export class MsgpackReader {
  readonly #bytes: Buffer;
  /** Offset of the next value. */
  position = 0;
  /** Number of values in the current top-level value. */
  #values = 0;

  constructor(bytes: Buffer) {
    this.#bytes = bytes;
  }

  readByte(): number {
    return this.#bytes[this.#advance(1)] ?? 0;
  }

  readValue(depth = 0): MsgpackValue {
    if (depth > MAX_NESTING_DEPTH) throw new KvorumError("corrupt", "a value nests too deeply");
    this.#values = depth === 0 ? 1 : this.#values + 1;
    if (this.#values > MAX_RECORD_VALUES)
      throw new KvorumError("corrupt", `a record has more than ${MAX_RECORD_VALUES} values`);
    const tag = this.readByte();
    if (tag < 0x80) return tag;
    if (tag < 0x90) return this.#readMap(tag - 0x80, depth);
    if (tag < 0xa0) return this.#readList(tag - 0x90, depth);
    if (tag < 0xc0) return this.#readString(tag - 0xa0);
    if (tag >= 0xe0) return tag - 0x100;
    if (tag === 0xc0) return null;
    if (tag === 0xc1) throw new KvorumError("corrupt", "invalid MessagePack tag 0xc1");
    if (tag <= 0xc3) return tag === 0xc3;
    if (tag <= 0xc6) return this.#readString(this.#readUnsigned(1 << (tag - 0xc4)));
    if (tag <= 0xc9) return this.#readExtension(this.#readUnsigned(1 << (tag - 0xc7)));
    if (tag <= 0xd3) return this.#readNumber(tag);
    if (tag <= 0xd8) return this.#readExtension(1 << (tag - 0xd4));
    if (tag <= 0xdb) return this.#readString(this.#readUnsigned(1 << (tag - 0xd9)));
    if (tag <= 0xdd) return this.#readList(this.#readUnsigned(2 << (tag - 0xdc)), depth);
    return this.#readMap(this.#readUnsigned(2 << (tag - 0xde)), depth);
  }

  #readNumber(tag: number): number | bigint {
    const bytes = this.#bytes;
    if (tag === 0xca) return bytes.readFloatBE(this.#advance(4));
    if (tag === 0xcb) return bytes.readDoubleBE(this.#advance(8));
    if (tag <= 0xce) return this.#readUnsigned(1 << (tag - 0xcc));
    if (tag === 0xcf) return narrow(bytes.readBigUInt64BE(this.#advance(8)));
    if (tag === 0xd3) return narrow(bytes.readBigInt64BE(this.#advance(8)));
    const size = 1 << (tag - 0xd0);
    return bytes.readIntBE(this.#advance(size), size);
  }

  #readUnsigned(size: number): number {
    return this.#bytes.readUIntBE(this.#advance(size), size);
  }

  #readString(length: number): ByteString {
    const start = this.#advance(length);
    return this.#bytes.toString("latin1", start, start + length) as ByteString;
  }

  /** Returns the payload of an extension without its type. */
  #readExtension(length: number): ByteString {
    this.#advance(1);
    return this.#readString(length);
  }

  #readList(length: number, depth: number): MsgpackValue {
    const items: MsgpackValue[] = [];
    while (items.length < length) items.push(this.readValue(depth + 1));
    return items;
  }

  #readMap(size: number, depth: number): MsgpackValue {
    const entries = new Map<ByteString, MsgpackValue>();
    for (let count = 0; count < size; count++)
      entries.set(String(this.readValue(depth + 1)) as ByteString, this.readValue(depth + 1));
    return entries;
  }

  /** Consumes `length` bytes and returns the offset of the first. */
  #advance(length: number): number {
    const start = this.position;
    if (start + length > this.#bytes.length) throw new IncompleteValueError();
    this.position = start + length;
    return start;
  }
}

function narrow(value: bigint): number | bigint {
  return Number.isSafeInteger(Number(value)) ? Number(value) : value;
}
