/**
 * The decoding rules of Go's encoding/json that Consul's API and Docker's API share. Each `read`
 * function throws `JsonDecodeError` if the value does not fit the Go type named by `type`.
 */

import { isJsonArray, isJsonObject, type JsonObject, type JsonValue } from "../json.ts";

/** JSON that does not match the schema. The message matches Go's encoding/json. */
export class JsonDecodeError extends Error {
  override readonly name = "JsonDecodeError";
}

/** Identifies a value in error messages. */
export interface GoLocation {
  /** The innermost struct that contains the value. */
  readonly struct: string;
  /** Dotted path from the root, or empty for the root itself. */
  readonly path: string;
}

/** A decoder for one Go type, with its zero value. `null` decodes to the zero value. */
export interface GoDecoder<T, Location extends GoLocation> {
  readonly zero: T;
  read(value: JsonValue, location: Location): T;
}

/** The inclusive bounds of each integer type. `safe` is the range in which a `number` is exact. */
const GO_INTEGER_RANGES = {
  safe: { min: Number.MIN_SAFE_INTEGER, max: Number.MAX_SAFE_INTEGER },
  int: { min: -(2n ** 63n), max: 2n ** 63n - 1n },
  int64: { min: -(2n ** 63n), max: 2n ** 63n - 1n },
  uint32: { min: 0, max: 2 ** 32 - 1 },
  uint64: { min: 0, max: 2n ** 64n - 1n },
} as const;
export type GoIntegerRange = keyof typeof GO_INTEGER_RANGES;

export function createTypeMismatchError(
  value: JsonValue,
  { struct, path }: GoLocation,
  type: string,
  { showsNumber = false } = {},
): JsonDecodeError {
  return new JsonDecodeError(formatGoTypeError(value, { type, struct, path, showsNumber }));
}

export function readGoString(value: JsonValue, location: GoLocation, type = "string"): string {
  if (value === null) return "";
  if (typeof value !== "string") throw createTypeMismatchError(value, location, type);
  return value;
}

export function readGoBool(value: JsonValue, location: GoLocation): boolean {
  if (value === null) return false;
  if (typeof value !== "boolean") throw createTypeMismatchError(value, location, "bool");
  return value;
}

export function readGoNumber(
  value: JsonValue,
  location: GoLocation,
  type: string,
): number | bigint {
  if (value === null) return 0;
  if (typeof value !== "number" && typeof value !== "bigint")
    throw createTypeMismatchError(value, location, type);
  return value;
}

/** Reads an integer. The error for a fraction or an out-of-range value includes the number. */
export function readGoInteger(
  value: JsonValue,
  location: GoLocation,
  range: GoIntegerRange,
  type: string = range,
): number | bigint {
  const number = readGoNumber(value, location, type);
  const { min, max } = GO_INTEGER_RANGES[range];
  const isInteger = typeof number === "bigint" || Number.isInteger(number);
  if (!isInteger || number < min || number > max)
    throw createTypeMismatchError(value, location, type, { showsNumber: true });
  return number;
}

/** Reads the elements of a slice. The caller decides how to represent a nil slice. */
export function readGoSlice<T, Location extends GoLocation>(
  value: NonNullable<JsonValue>,
  location: Location,
  element: GoDecoder<T, Location>,
  type: string,
): T[] {
  if (!isJsonArray(value)) throw createTypeMismatchError(value, location, type);
  return value.map((item) => (item === null ? element.zero : element.read(item, location)));
}

/**
 * Reads the entries of a map in input order. Pass them to `Object.fromEntries`, which creates an
 * own property for every key, including `__proto__`.
 */
export function readGoMapEntries<T, Location extends GoLocation>(
  value: NonNullable<JsonValue>,
  location: Location,
  element: GoDecoder<T, Location>,
  type: string,
): [string, T][] {
  const object = readGoObject(value, location, type);
  return Object.keys(object).map((key) => [key, element.read(object[key] ?? null, location)]);
}

/** Checks that the input for a struct or a map is an object. */
export function readGoObject(value: JsonValue, location: GoLocation, type: string): JsonObject {
  if (!isJsonObject(value)) throw createTypeMismatchError(value, location, type);
  return value;
}

/** Maps the lowercase name of each field to its declared name, because Go ignores case. */
export function indexGoFieldNames(fields: object): ReadonlyMap<string, string> {
  return new Map(Object.keys(fields).map((name) => [name.toLowerCase(), name]));
}

/** Returns a struct's name without its package, or an empty string for an anonymous struct. */
export function getGoStructName(type: string): string {
  return type.startsWith("struct {") ? "" : type.slice(type.lastIndexOf(".") + 1);
}

export function joinGoFieldPath({ path }: GoLocation, field: string): string {
  return path === "" ? field : `${path}.${field}`;
}

interface GoUnmarshalTarget {
  readonly type: string;
  /** The innermost struct that contains the value. */
  readonly struct: string;
  /** Dotted path from the root, or empty for the root itself. */
  readonly path: string;
  /**
   * Whether to include the numeric value in the error message. Go includes the value when a number
   * does not fit the target type.
   */
  readonly showsNumber?: boolean;
}

/** Returns the message of Go's `json.UnmarshalTypeError` for a value of the wrong type. */
export function formatGoTypeError(
  value: JsonValue,
  { type, struct, path, showsNumber = false }: GoUnmarshalTarget,
): string {
  const kind = getJsonKind(value);
  const found = kind === "number" && showsNumber ? `number ${value}` : kind;
  const target = path === "" ? "Go value" : `Go struct field ${struct}.${path}`;
  return `json: cannot unmarshal ${found} into ${target} of type ${type}`;
}

function getJsonKind(value: JsonValue): string {
  if (isJsonArray(value)) return "array";
  if (typeof value === "boolean") return "bool";
  return typeof value === "bigint" ? "number" : typeof value;
}
