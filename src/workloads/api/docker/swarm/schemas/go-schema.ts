import { findInvalidBase64Offset } from "../../../../../lib/util/encoding/base64.ts";
import {
  type GoDecoder,
  type GoIntegerRange,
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
} from "../../../../../lib/util/encoding/go-json.ts";
import type { JsonValue } from "../../../../../lib/util/json.ts";
import { createBadRequestError } from "../../../../orchestrator/index.ts";

/**
 * Decodes JSON like Go's `encoding/json` and keeps only what Go would encode again: field names are
 * case-insensitive, `null` is a no-op, unknown fields are skipped and reported, and empty
 * `omitempty` fields are dropped.
 */
export interface GoSchema<T> extends GoDecoder<T, DecodeContext> {
  /** The Go type name, used in error messages. */
  readonly type: string;
  /** The fields of a struct. */
  readonly fields?: ReadonlyMap<string, GoSchema<unknown>>;
  /** The element type of a slice. */
  readonly element?: GoSchema<unknown>;
  /** The API version that added the field, if it is later than 1.41. */
  readonly since?: string;
}

interface DecodeContext extends GoLocation {
  /** Collects the paths of unknown fields that have a value, for warnings. */
  readonly unknown: string[];
}

/**
 * A struct field. Its kind determines when the field is encoded. An `always` field is encoded even
 * if it is zero. A `filled` field is encoded only if it is non-zero, like Go's `omitempty`. A
 * `given` field is encoded only if the input set it.
 */
export interface StructField<T, Kind extends "always" | "filled" | "given"> {
  readonly kind: Kind;
  readonly schema: GoSchema<T>;
}
export const alwaysEncodedField = <T>(schema: GoSchema<T>): StructField<T, "always"> => ({
  kind: "always",
  schema,
});
export const omitEmpty = <T>(schema: GoSchema<T>): StructField<T, "filled"> => ({
  kind: "filled",
  schema,
});
export const optionalField = <T>(schema: GoSchema<T>): StructField<T, "given"> => ({
  kind: "given",
  schema,
});

type StructFields = Readonly<Record<string, StructField<unknown, "always" | "filled" | "given">>>;
type Always<M extends StructFields> = {
  [K in keyof M]: M[K] extends StructField<unknown, "always"> ? K : never;
}[keyof M];
type ValueOf<M> = M extends StructField<infer T, infer _> ? T : never;
/** The decoded type of a struct with these fields. */
export type DecodedGoStruct<M extends StructFields> = {
  readonly [K in Always<M>]: ValueOf<M[K]>;
} & {
  readonly [K in Exclude<keyof M, Always<M>>]?: ValueOf<M[K]>;
};
/** The type that a schema decodes to. */
export type InferGoSchemaType<S> = S extends GoSchema<infer T> ? T : never;

/**
 * Decodes a request body. `unknown` lists the paths of unrecognized fields. Throws a bad request
 * error if the body does not match the schema.
 */
export function decodeGoJson<T>(
  schema: GoSchema<T>,
  body: JsonValue,
): { readonly value: T; readonly unknown: readonly string[] } {
  const unknown: string[] = [];
  try {
    return { value: schema.read(body, { struct: "", path: "", unknown }), unknown };
  } catch (error) {
    if (error instanceof JsonDecodeError) throw createBadRequestError(error.message);
    throw error;
  }
}

/**
 * Annotates a field's schema with the API version that added the field. Only versions after 1.41
 * need this.
 */
export function addedInApiVersion<T>(since: string, schema: GoSchema<T>): GoSchema<T> {
  return { ...schema, since };
}

/**
 * Returns a copy of a value with only the fields that the Go type has. A field is also omitted if
 * `isTooNew` returns true for the API version that added the field.
 */
export function selectKnownFields<V>(
  { fields, element }: GoSchema<unknown>,
  value: V,
  isTooNew?: (since: string) => boolean,
): V {
  if (element?.fields !== undefined && Array.isArray(value))
    return value.map((item: unknown) => selectKnownFields(element, item, isTooNew)) as V;
  if (fields === undefined || typeof value !== "object" || value === null) return value;
  const known: Record<string, unknown> = {};
  for (const [name, member] of Object.entries(value)) {
    const schema = fields.get(name);
    if (schema === undefined || (schema.since !== undefined && isTooNew?.(schema.since))) continue;
    known[name] = selectKnownFields(schema, member, isTooNew);
  }
  return known as V;
}

export function goStruct<M extends StructFields>(
  type: string,
  fields: M,
): GoSchema<DecodedGoStruct<M>> {
  const names = indexGoFieldNames(fields);
  const zero = Object.fromEntries(
    Object.entries(fields).flatMap(([name, { kind, schema }]) =>
      kind === "always" ? [[name, schema.zero]] : [],
    ),
  ) as DecodedGoStruct<M>;
  const struct = getGoStructName(type);
  return {
    type,
    zero,
    fields: new Map(Object.entries(fields).map(([name, field]) => [name, field.schema])),
    read(value, context) {
      if (value === null) return zero;
      const found: Record<string, unknown> = { ...zero };
      for (const [name, member = null] of Object.entries(readGoObject(value, context, type))) {
        const known = names.get(name.toLowerCase());
        const path = joinGoFieldPath(context, known ?? name);
        const field = known === undefined ? undefined : fields[known];
        if (known === undefined || field === undefined) {
          if (member !== null && !isZero(member)) context.unknown.push(path);
        } else if (member !== null)
          found[known] = field.schema.read(member, { ...context, struct, path });
        if (known !== undefined && field?.kind === "filled" && isZero(found[known]))
          delete found[known];
      }
      return found as DecodedGoStruct<M>;
    },
  };
}

export function goString(type = "string"): GoSchema<string> {
  return { type, zero: "", read: (value, context) => readGoString(value, context, type) };
}

export const goBool: GoSchema<boolean> = { type: "bool", zero: false, read: readGoBool };

/** An integer. Values beyond 2^53 are rounded, since no setting needs that precision. */
export function goInteger(range: GoIntegerRange, type: string = range): GoSchema<number> {
  return {
    type,
    zero: 0,
    read: (value, context) => Number(readGoInteger(value, context, range, type)),
  };
}

export const goDuration = goInteger("int64", "time.Duration");

export const goFloat32: GoSchema<number> = {
  type: "float32",
  zero: 0,
  read: (value, context) => Number(readGoNumber(value, context, "float32")),
};

/** Base64-encoded bytes. */
export const goBytes: GoSchema<string> = {
  type: "[]uint8",
  zero: "",
  read(value, context) {
    const text = readGoString(value, context, "[]uint8");
    const offset = findInvalidBase64Offset(text);
    if (offset !== undefined)
      throw new JsonDecodeError(`illegal base64 data at input byte ${offset}`);
    return text.replace(/[\r\n]/g, "");
  },
};

export function goSlice<T>(of: GoSchema<T>, type = `[]${of.type}`): GoSchema<readonly T[]> {
  return {
    type,
    zero: [],
    element: of,
    read: (value, context) => (value === null ? [] : readGoSlice(value, context, of, type)),
  };
}

export function goMap<T>(of: GoSchema<T>): GoSchema<Readonly<Record<string, T>>> {
  const type = `map[string]${of.type}`;
  return {
    type,
    zero: {},
    read: (value, context) =>
      value === null ? {} : Object.fromEntries(readGoMapEntries(value, context, of, type)),
  };
}

/** Returns whether a value is empty in the sense of Go's `omitempty`. */
function isZero(value: unknown): boolean {
  if (Array.isArray(value)) return value.length === 0;
  if (typeof value === "object" && value !== null) return Object.keys(value).length === 0;
  return value === 0 || value === "" || value === false || value === undefined;
}
