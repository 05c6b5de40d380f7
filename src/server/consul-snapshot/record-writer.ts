import { type ByteString, utf8ToByteString } from "../../lib/util/byte-string.ts";
import { RECORD_BATCH_BYTES } from "./limits.ts";
import { type ConsulRecordName, RECORD_NAMES } from "./records.ts";

/** Binary data. Consul accepts it in a text field only as a MessagePack string. */
export class RawBytes {
  readonly bytes: ByteString;

  constructor(bytes: ByteString) {
    this.bytes = bytes;
  }
}

const TYPE_BYTES = new Map(
  Object.entries(RECORD_NAMES).map(([type, name]) => [name, String.fromCharCode(Number(type))]),
);

/** Collects records of Consul's `state.bin` in buffers, outside the JavaScript heap. */
export class ConsulRecordWriter {
  readonly #chunks: Buffer[] = [];
  #pending = "";

  add(type: ConsulRecordName, value: object): void {
    this.#pending += TYPE_BYTES.get(type) + encodeValue(value);
    if (this.#pending.length >= RECORD_BATCH_BYTES) this.flush();
  }

  /** Returns all records that were added. */
  flush(): readonly Buffer[] {
    this.#chunks.push(Buffer.from(this.#pending, "latin1"));
    this.#pending = "";
    return this.#chunks;
  }
}

/** Encodes consecutive values in the subset of MessagePack that Consul reads. */
export function encodeValues(...values: readonly unknown[]): RawBytes {
  return new RawBytes(values.map(encodeValue).join("") as ByteString);
}

function encodeValue(value: unknown): string {
  if (value === undefined || value === null) return "\xc0";
  if (typeof value === "boolean") return value ? "\xc3" : "\xc2";
  if (typeof value === "number" || typeof value === "bigint") return encodeNumber(value);
  if (typeof value === "string") return encodeBytes(utf8ToByteString(value));
  if (value instanceof RawBytes) return encodeBytes(value.bytes);
  if (Array.isArray(value))
    return encodeHeader(0x90, 0xdd, value.length) + value.map(encodeValue).join("");
  const fields = Object.entries(value);
  let encoded = encodeHeader(0x80, 0xdf, fields.length);
  for (const [name, field] of fields) encoded += encodeValue(name) + encodeValue(field);
  return encoded;
}

function encodeBytes(bytes: ByteString): string {
  return encodeHeader(0xa0, 0xdb, bytes.length) + bytes;
}

/** Encodes a count in the low bits of `shortTag` if it fits, or else in 32 bits after `longTag`. */
function encodeHeader(shortTag: number, longTag: number, count: number): string {
  if (count < 16) return String.fromCharCode(shortTag + count);
  const high = count >>> 16;
  return String.fromCharCode(longTag, high >> 8, high & 0xff, (count >> 8) & 0xff, count & 0xff);
}

function encodeNumber(value: number | bigint): string {
  const isInteger = Number.isInteger(Number(value)) && value >= -(2 ** 63) && value < 2 ** 64;
  if (isInteger && value >= 0 && value < 2 ** 32) return encodeHeader(0, 0xce, Number(value));
  const bytes = Buffer.allocUnsafe(8);
  if (isInteger) bytes.writeBigUInt64BE(BigInt.asUintN(64, BigInt(value)));
  else bytes.writeDoubleBE(Number(value));
  const integerTag = value < 0 ? "\xd3" : "\xcf";
  return (isInteger ? integerTag : "\xcb") + bytes.toString("latin1");
}
