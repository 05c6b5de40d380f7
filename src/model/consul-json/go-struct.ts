import { requireDuration } from "../../lib/util/duration.ts";
import {
  createTypeMismatchError,
  type GoDecoder,
  type GoLocation,
  getGoStructName,
  indexGoFieldNames,
  JsonDecodeError,
  joinGoFieldPath,
  readGoBool,
  readGoInteger,
  readGoMapEntries,
  readGoNumber,
  readGoObject,
  readGoSlice,
  readGoString,
} from "../../lib/util/encoding/go-json.ts";
import { quoteGoString } from "../../lib/util/encoding/go-quote.ts";
import { isJsonArray, isJsonObject, type JsonValue } from "../../lib/util/json.ts";
import { mapValues, sortKeys } from "../../lib/util/objects.ts";

/** The JSON contains a field that the struct does not define. */
export class UnknownFieldError extends JsonDecodeError {
  readonly field: string;

  constructor(field: string) {
    super(`json: unknown field ${quoteGoString(field)}`);
    this.field = field;
  }
}

interface FieldLocation extends GoLocation {
  /** Ignores unknown and unsupported fields at any depth. */
  readonly loose?: boolean | undefined;
}
export type DecodeOptions = Pick<FieldLocation, "loose">;

export interface GoFieldDecoder<T> extends GoDecoder<T, FieldLocation> {
  /** The generator of the HTTP reference requires this for every field that it documents. */
  readonly shape?: JsonShape | undefined;
}

/** The JSON that a decoder accepts. An `unsupported` field accepts only an empty value. */
type JsonShape =
  | { readonly kind: "string" | "boolean" | "integer" | "duration" | "bytes" | "any" }
  | { readonly kind: "unsupported" }
  | { readonly kind: "list" | "map"; readonly of: GoFieldDecoder<unknown> }
  | { readonly kind: "struct"; readonly fields: Fields; readonly options: StructOptions }
  | { readonly kind: "recursive"; readonly resolve: () => GoFieldDecoder<unknown> };

type Fields = { readonly [name: string]: GoFieldDecoder<unknown> };
/** The decoded type of a struct with the given fields. */
export type DecodedStruct<F extends Fields> = {
  readonly [K in keyof F]: F[K] extends GoFieldDecoder<infer T> ? T : never;
};
export type DecodedValue<S> = S extends GoFieldDecoder<infer T> ? T : never;

const ROOT: FieldLocation = { struct: "", path: "" };

/** Decodes a whole body. Throws `JsonDecodeError`. */
export function decodeJson<T>(
  field: GoFieldDecoder<T>,
  value: JsonValue,
  options?: DecodeOptions,
): T {
  return field.read(value, options === undefined ? ROOT : { ...ROOT, ...options });
}

/** Wraps a decoder so that a missing or `null` value decodes to `undefined`. */
export function optional<T>(field: GoFieldDecoder<T>): GoFieldDecoder<T | undefined> {
  return {
    shape: field.shape,
    zero: undefined,
    read: (value, location) => (value === null ? undefined : field.read(value, location)),
  };
}

export const goString: GoFieldDecoder<string> = {
  shape: { kind: "string" },
  zero: "",
  read: readGoString,
};
export const goBool: GoFieldDecoder<boolean> = {
  shape: { kind: "boolean" },
  zero: false,
  read: readGoBool,
};

/** Decodes a Go int, limited to the safe integer range of JavaScript. */
export const goInt: GoFieldDecoder<number> = {
  shape: { kind: "integer" },
  zero: 0,
  read: (value, location) => Number(readGoInteger(value, location, "safe", "int")),
};

export const goFloat64: GoFieldDecoder<number> = {
  zero: 0,
  read: (value, location) => toFloat64(readGoNumber(value, location, "float64")),
};

export const goUint64: GoFieldDecoder<bigint> = {
  shape: { kind: "integer" },
  zero: 0n,
  read: (value, location) => BigInt(readGoInteger(value, location, "uint64")),
};

/** A Raft index: a uint64, clamped to the largest safe integer. */
export const raftIndexField: GoFieldDecoder<number> = {
  shape: { kind: "integer" },
  zero: 0,
  read: (value, location) => clampToSafeInteger(goUint64.read(value, location)),
};

function clampToSafeInteger(value: bigint): number {
  return value > BigInt(Number.MAX_SAFE_INTEGER) ? Number.MAX_SAFE_INTEGER : Number(value);
}

/**
 * Decodes a duration, which may be a Go duration string or a number, and returns nanoseconds. As in
 * Consul, any other JSON type decodes to 0.
 */
export const goDuration: GoFieldDecoder<bigint> = {
  shape: { kind: "duration" },
  zero: 0n,
  read(value) {
    if (typeof value === "string") return decodeDuration(value);
    return typeof value === "number" || typeof value === "bigint" ? toInt64(toFloat64(value)) : 0n;
  },
};

function toFloat64(value: number | bigint): number {
  const float = Number(value);
  if (!Number.isFinite(float))
    throw new JsonDecodeError(
      `json: cannot unmarshal number ${value} into Go value of type float64`,
    );
  return float;
}

/**
 * Converts a float64 to an int64. Out-of-range values become the minimum int64, as they do in Go on
 * x86-64.
 */
export function toInt64(value: number): bigint {
  return Math.abs(value) < 2 ** 63 ? BigInt(Math.trunc(value)) : -(2n ** 63n);
}

/** Parses a Go duration. Throws `JsonDecodeError` if it is invalid. */
export function decodeDuration(value: string): bigint {
  return requireDuration(value, (cause) => new JsonDecodeError(cause.message, { cause }));
}

const octet: GoFieldDecoder<number> = {
  zero: 0,
  read(value, location) {
    if (typeof value !== "number" || !Number.isInteger(value) || value < 0 || value > 255)
      throw createTypeMismatchError(value, location, "uint8");
    return value;
  },
};
const octets = goSlice(octet, "uint8");

/**
 * A Go `[]byte`: either padded base64, in which line breaks are ignored, or an array of numbers.
 */
export const goBytes: GoFieldDecoder<Uint8Array> = {
  shape: { kind: "bytes" },
  zero: new Uint8Array(0),
  read(value, location) {
    if (value === null) return this.zero;
    if (isJsonArray(value)) return Uint8Array.from(octets.read(value, location) ?? []);
    const plain = readGoString(value, location, "[]uint8").replace(/[\r\n]/g, "");
    if (plain.length % 4 !== 0 || !/^[A-Za-z0-9+/]*={0,2}$/.test(plain)) {
      const invalidOffset = plain.search(/[^A-Za-z0-9+/]/);
      throw new JsonDecodeError(
        `illegal base64 data at input byte ${invalidOffset === -1 ? Math.max(0, plain.length - (plain.length % 4)) : invalidOffset}`,
      );
    }
    return Buffer.from(plain, "base64");
  },
};

/** Any JSON value, with object keys sorted as Go encodes them. */
export const goAny: GoFieldDecoder<JsonValue> = {
  shape: { kind: "any" },
  zero: null,
  read: (value) => sortedJson(value),
};

export function goSlice<T>(
  of: GoFieldDecoder<T>,
  goType: string,
): GoFieldDecoder<readonly T[] | undefined> {
  const type = `[]${goType}`;
  return {
    shape: { kind: "list", of },
    zero: undefined,
    read: (value, location) =>
      value === null ? undefined : readGoSlice(value, location, of, type),
  };
}

export function goMap<T>(
  of: GoFieldDecoder<T>,
  goType: string,
): GoFieldDecoder<Readonly<Record<string, T>> | undefined> {
  const type = `map[string]${goType}`;
  return {
    shape: { kind: "map", of },
    zero: undefined,
    read(value, location) {
      if (value === null) return undefined;
      const entries = readGoMapEntries(value, location, of, type);
      return Object.fromEntries(entries.sort(([a], [b]) => (a < b ? -1 : 1)));
    },
  };
}

/** Controls how a struct handles names that do not match a field. */
export interface StructOptions {
  /** Ignores unknown fields. */
  readonly loose?: boolean;
  /** Lowercase aliases of fields. An alias applies only if the field itself is unset. */
  readonly spellings?: Readonly<Record<string, string>>;
}

/**
 * Creates a decoder for a Go struct. Field names are case-insensitive, and unknown fields are
 * rejected unless `loose` is set. `name` is the Go type name that error messages show. Field paths
 * in those messages start with the last component of `name`.
 */
export function goStruct<F extends Fields>(
  name: string,
  fields: F,
  options: StructOptions = {},
): GoFieldDecoder<DecodedStruct<F>> {
  const byFold = indexGoFieldNames(fields);
  const spellings = new Map(Object.entries(options.spellings ?? {}));
  // The cast is safe because each zero value has the type of its field.
  const zero = mapValues(fields, (kind) => kind.zero) as DecodedStruct<F>;
  const shortName = getGoStructName(name);
  return {
    shape: { kind: "struct", fields, options },
    zero,
    read(value, location) {
      if (value === null) return zero;
      const input = readGoObject(value, location, name);
      const out: Record<string, unknown> = { ...zero };
      const aliased: Record<string, unknown> = {};
      for (const inputName of Object.keys(input)) {
        const fold = inputName.toLowerCase();
        const spelling = spellings.get(fold);
        const field = byFold.get(fold) ?? spelling;
        const kind = field === undefined ? undefined : fields[field];
        if (field === undefined || kind === undefined) {
          if (options.loose === true || location.loose === true) continue;
          throw new UnknownFieldError(inputName);
        }
        const member = input[inputName] ?? null;
        // In Go, `null` leaves a field unchanged unless the field is a pointer, map or slice. This
        // matters only if the input has already set the same field with different capitalization.
        if (member === null && kind.zero !== undefined) continue;
        const read = kind.read(member, {
          struct: shortName,
          loose: location.loose,
          path: joinGoFieldPath(location, field),
        });
        (byFold.has(fold) ? out : aliased)[field] = read;
      }
      for (const [field, read] of Object.entries(aliased))
        if (isZeroValue(out[field])) out[field] = read;
      // The cast is safe because each field was decoded by its own decoder.
      return out as DecodedStruct<F>;
    },
  };
}

/** Reports whether a value is a zero value or an empty list. */
function isZeroValue(value: unknown): boolean {
  return (
    value === undefined ||
    value === "" ||
    value === 0 ||
    value === 0n ||
    value === false ||
    (Array.isArray(value) && value.length === 0)
  );
}

/** Decodes like Go's `interface {}`: all numbers become float64, and object keys are sorted. */
function sortedJson(value: JsonValue): JsonValue {
  if (isJsonArray(value)) return value.map(sortedJson);
  if (typeof value === "number" || typeof value === "bigint") return toFloat64(value);
  if (!isJsonObject(value)) return value;
  return mapValues(sortKeys(value), (member) => sortedJson(member ?? null));
}
