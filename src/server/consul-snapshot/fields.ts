import {
  type ByteString,
  byteStringToBase64,
  byteStringToBytes,
  byteStringToUtf8,
  bytesToByteString,
  EMPTY_BYTES,
} from "../../lib/util/byte-string.ts";
import { parseJson } from "../../lib/util/encoding/json-parse.ts";
import { KvorumError } from "../../lib/util/errors.ts";
import { asJsonObject, type JsonObject, type JsonValue } from "../../lib/util/json.ts";
import { MsgpackReader, type MsgpackValue } from "./msgpack.ts";
import { RawBytes } from "./record-writer.ts";

/** Go counts seconds from the year 1. */
const UNIX_EPOCH_SECONDS = 62_135_596_800;
const GO_TIME_BYTES = 15;

export interface Timestamp {
  readonly unixMs: number;
  /** The time in RFC 3339 format, in UTC and with nanosecond precision. */
  readonly text: string;
}

/**
 * The fields of a Go struct. As in Go, a missing or nil field has its zero value. The accessors
 * throw `KvorumError` with code `corrupt` if a field has another type.
 */
export class GoStructReader {
  readonly #entries: ReadonlyMap<string, MsgpackValue>;

  constructor(value: MsgpackValue) {
    if (!(value instanceof Map)) throw new KvorumError("corrupt", "expected a map");
    this.#entries = value;
  }

  /** Returns a copy in which one field is replaced. */
  with(name: string, value: MsgpackValue): GoStructReader {
    return new GoStructReader(
      new Map([...this.#entries, [name, value]] as [ByteString, MsgpackValue][]),
    );
  }

  has(name: string): boolean {
    return this.#get(name) !== null;
  }

  bytes(name: string): ByteString {
    const value = this.#get(name) ?? EMPTY_BYTES;
    return typeof value === "string" ? value : throwTypeError(name, "a string");
  }

  text(name: string): string {
    return byteStringToUtf8(this.bytes(name));
  }

  bool(name: string): boolean {
    const value = this.#get(name) ?? false;
    return typeof value === "boolean" ? value : throwTypeError(name, "a boolean");
  }

  number(name: string): number {
    const value = this.#get(name) ?? 0;
    const isNumber = typeof value === "number" || typeof value === "bigint";
    return isNumber ? Number(value) : throwTypeError(name, "a number");
  }

  /** Returns a Raft index or a counter. */
  index(name: string): number {
    const value = this.number(name);
    return Number.isSafeInteger(value) && value >= 0 ? value : throwTypeError(name, "an index");
  }

  uint64(name: string): bigint {
    const value = this.#get(name);
    return typeof value === "bigint" && value >= 0n ? value : BigInt(this.index(name));
  }

  /** Returns a `time.Time`, or `undefined` if it is nil or zero. */
  time(name: string): Timestamp | undefined {
    return this.has(name) ? decodeTime(name, this.bytes(name)) : undefined;
  }

  struct(name: string): GoStructReader {
    return new GoStructReader(this.#get(name) ?? new Map());
  }

  structs(name: string): readonly GoStructReader[] {
    return this.#list(name).map((item) => new GoStructReader(item));
  }

  texts(name: string): readonly string[] {
    return this.#list(name).map((item) =>
      typeof item === "string" ? byteStringToUtf8(item) : throwTypeError(name, "a list of strings"),
    );
  }

  /** Returns all fields as JSON, treating every string as UTF-8 text. */
  toJson(): JsonObject {
    return Object.fromEntries(
      [...this.#entries].map(([name, value]) => [
        byteStringToUtf8(name as ByteString),
        convertMsgpackToJson(value),
      ]),
    );
  }

  /** Returns all fields as JSON for display, with binary fields in base64 and times as text. */
  toDisplayJson(): JsonObject {
    const json: Record<string, JsonValue | undefined> = { ...this.toJson() };
    for (const name of ["Value", "Hash"])
      if (typeof this.#get(name) === "string") json[name] = byteStringToBase64(this.bytes(name));
    for (const name of ["CreateTime", "ExpirationTime", "NotBefore", "NotAfter"])
      if (this.has(name)) json[name] = this.time(name)?.text ?? null;
    return json;
  }

  #list(name: string): readonly MsgpackValue[] {
    const value = this.#get(name) ?? [];
    return Array.isArray(value) ? value : throwTypeError(name, "a list");
  }

  #get(name: string): MsgpackValue {
    return this.#entries.get(name) ?? null;
  }
}

/** Converts a value to JSON, treating every string as UTF-8 text. */
export function convertMsgpackToJson(value: MsgpackValue): JsonValue {
  if (typeof value === "string") return byteStringToUtf8(value);
  if (typeof value !== "object" || value === null) return value;
  return Array.isArray(value)
    ? value.map(convertMsgpackToJson)
    : new GoStructReader(value).toJson();
}

/**
 * Unwraps a config entry record. The record is a byte string that contains the encoded kind,
 * followed by the encoded request. A `proxy-defaults` entry is itself such a byte string.
 */
export function unwrapConfigEntry(value: MsgpackValue): GoStructReader {
  if (typeof value !== "string") return throwTypeError("the entry", "a string");
  const reader = new MsgpackReader(byteStringToBytes(value));
  const kind = reader.readValue();
  const request = reader.readValue();
  const entry = request instanceof Map ? request.get("Entry" as ByteString) : undefined;
  const fields =
    typeof entry === "string"
      ? new GoStructReader(new MsgpackReader(byteStringToBytes(entry as ByteString)).readValue())
      : new GoStructReader(request).struct("Entry");
  return fields.with("Kind", kind);
}

/** Decodes Go's binary time format: a version, seconds, nanoseconds and a zone offset. */
function decodeTime(name: string, encoded: ByteString): Timestamp | undefined {
  const bytes = byteStringToBytes(encoded);
  if (bytes.length < GO_TIME_BYTES || (bytes[0] !== 1 && bytes[0] !== 2))
    return throwTypeError(name, "a time");
  const seconds = Number(bytes.readBigInt64BE(1));
  const nanoseconds = bytes.readUInt32BE(9);
  if (seconds === 0 && nanoseconds === 0) return undefined;
  // biome-ignore lint/style/noRestrictedGlobals: converts a time without reading the clock
  const date = new Date((seconds - UNIX_EPOCH_SECONDS) * 1000);
  if (Number.isNaN(date.getTime())) return throwTypeError(name, "a time");
  const fraction = `.${String(nanoseconds).padStart(9, "0")}`.replace(/\.?0*$/, "");
  return {
    unixMs: date.getTime() + Math.floor(nanoseconds / 1e6),
    text: date.toISOString().replace(".000", fraction),
  };
}

/**
 * Encodes a Unix time in Go's binary format, or returns `null` for 0. If `text` has the same time
 * in RFC 3339 format, its fraction supplies the nanoseconds.
 */
export function encodeTime(unixMs = 0, text = ""): RawBytes | null {
  if (unixMs === 0) return null;
  const fraction = /\.(\d+)/.exec(text)?.[1]?.padEnd(9, "0");
  // The last two bytes keep the zone offset -1, which stands for UTC.
  const bytes = Buffer.alloc(GO_TIME_BYTES, 0xff);
  bytes[0] = 1;
  bytes.writeBigInt64BE(BigInt(Math.floor(unixMs / 1000) + UNIX_EPOCH_SECONDS), 1);
  bytes.writeUInt32BE(Number(fraction ?? (unixMs % 1000) * 1e6), 9);
  return new RawBytes(bytesToByteString(bytes));
}

/** Parses a row as the HTTP API encodes it. Consul's records mostly have the same fields. */
export function parseFields(json: string): JsonObject {
  return asJsonObject(parseJson(json));
}

function throwTypeError(name: string, expected: string): never {
  throw new KvorumError("corrupt", `${name} is not ${expected}`);
}
