import { findInvalidBase64Offset } from "../../../../lib/util/base64.ts";
import { formatGoTypeError } from "../../../../lib/util/go-type-error.ts";
import {
  isJsonArray,
  isJsonObject,
  type JsonObject,
  type JsonValue,
} from "../../../../lib/util/json.ts";
import { createBadRequestError } from "../../../../orchestrator/index.ts";

/**
 * Decodes JSON like Go's `encoding/json` and keeps only what Go would encode again: field names are
 * case-insensitive, `null` is a no-op, unknown fields are skipped and reported, and empty
 * `omitempty` fields are dropped.
 */
export interface GoSchema<T> {
  /** The Go type name, used in error messages. */
  readonly type: string;
  /** The zero value, used when the input is missing. */
  readonly zero: T;
  /** Decodes a non-null value. Throws Docker's error on a type mismatch. */
  read(value: Exclude<JsonValue, null>, context: DecodeContext): T;
  /** The fields of a struct. */
  readonly fields?: ReadonlyMap<string, GoSchema<unknown>>;
  /** The element type of a slice. */
  readonly element?: GoSchema<unknown>;
  /** The API version that added the field, if it is later than 1.41. */
  readonly since?: string;
}

/** The location of a value for Go-style errors: the innermost struct and the path from the root. */
export interface DecodeContext {
  readonly struct: string;
  readonly path: readonly string[];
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

/** Decodes a request body. `unknown` lists the paths of unrecognized fields. */
export function decodeGoJson<T>(
  schema: GoSchema<T>,
  body: JsonValue,
): { readonly value: T; readonly unknown: readonly string[] } {
  const unknown: string[] = [];
  return {
    value: body === null ? schema.zero : schema.read(body, { struct: "", path: [], unknown }),
    unknown,
  };
}

/** Marks the type of a field that was added in a later API version than 1.41. */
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
  const names = new Map(Object.keys(fields).map((name) => [name.toLowerCase(), name]));
  const zero = Object.fromEntries(
    Object.entries(fields).flatMap(([name, { kind, schema }]) =>
      kind === "always" ? [[name, schema.zero]] : [],
    ),
  );
  const bare = type.slice(type.lastIndexOf(".") + 1);
  return {
    type,
    zero: zero as DecodedGoStruct<M>,
    fields: new Map(Object.entries(fields).map(([name, field]) => [name, field.schema])),
    read(value, context) {
      if (!isJsonObject(value)) throw typeMismatchError(value, type, context);
      const found: Record<string, unknown> = { ...zero };
      for (const [name, member] of listEntries(value)) {
        const known = names.get(name.toLowerCase());
        const path = [...context.path, known ?? name];
        const field = known === undefined ? undefined : fields[known];
        if (known === undefined || field === undefined) {
          if (member !== null && !isZero(member)) context.unknown.push(path.join("."));
        } else if (member !== null)
          found[known] = field.schema.read(member, { ...context, struct: bare, path });
        if (known !== undefined && field?.kind === "filled" && isZero(found[known]))
          delete found[known];
      }
      return found as DecodedGoStruct<M>;
    },
  };
}

export function goString(type = "string"): GoSchema<string> {
  return {
    type,
    zero: "",
    read(value, context) {
      if (typeof value !== "string") throw typeMismatchError(value, type, context);
      return value;
    },
  };
}

export const goBool: GoSchema<boolean> = {
  type: "bool",
  zero: false,
  read(value, context) {
    if (typeof value !== "boolean") throw typeMismatchError(value, "bool", context);
    return value;
  },
};

const RANGES = {
  int: [-(2n ** 63n), 2n ** 63n - 1n],
  int64: [-(2n ** 63n), 2n ** 63n - 1n],
  uint32: [0n, 2n ** 32n - 1n],
  uint64: [0n, 2n ** 64n - 1n],
} as const;

/** An integer. Values beyond 2^53 are rounded, since no setting needs that precision. */
export function goInteger(range: keyof typeof RANGES, type: string = range): GoSchema<number> {
  const [min, max] = RANGES[range];
  return {
    type,
    zero: 0,
    read(value, context) {
      if (typeof value !== "number" && typeof value !== "bigint")
        throw typeMismatchError(value, type, context);
      if (typeof value === "number" && !Number.isInteger(value))
        throw typeMismatchError(value, type, context, { showsNumber: true });
      if (value < min || value > max)
        throw typeMismatchError(value, type, context, { showsNumber: true });
      return Number(value);
    },
  };
}

export const goDuration = goInteger("int64", "time.Duration");

export const goFloat32: GoSchema<number> = {
  type: "float32",
  zero: 0,
  read(value, context) {
    if (typeof value !== "number" && typeof value !== "bigint")
      throw typeMismatchError(value, "float32", context);
    return Number(value);
  },
};

/** Base64-encoded bytes. */
export const goBytes: GoSchema<string> = {
  type: "[]uint8",
  zero: "",
  read(value, context) {
    if (typeof value !== "string") throw typeMismatchError(value, "[]uint8", context);
    const error = findInvalidBase64Offset(value);
    if (error !== undefined)
      throw createBadRequestError(`illegal base64 data at input byte ${error}`);
    return value.replace(/[\r\n]/g, "");
  },
};

export function goSlice<T>(of: GoSchema<T>, type = `[]${of.type}`): GoSchema<readonly T[]> {
  return {
    type,
    zero: [],
    element: of,
    read(value, context) {
      if (!isJsonArray(value)) throw typeMismatchError(value, type, context);
      return value.map((item) => (item === null ? of.zero : of.read(item, context)));
    },
  };
}

export function goMap<T>(of: GoSchema<T>): GoSchema<Readonly<Record<string, T>>> {
  return {
    type: `map[string]${of.type}`,
    zero: {},
    read(value, context) {
      if (!isJsonObject(value)) throw typeMismatchError(value, `map[string]${of.type}`, context);
      // `fromEntries` defines properties instead of assigning them, so any key is safe, including
      // `__proto__`.
      return Object.fromEntries(
        listEntries(value).map(([name, item]) => [
          name,
          item === null ? of.zero : of.read(item, context),
        ]),
      );
    },
  };
}

function listEntries(value: JsonObject): [string, JsonValue][] {
  return Object.entries(value).map(([name, member]) => [name, member ?? null]);
}

/** Returns whether a value is empty in the sense of Go's `omitempty`. */
function isZero(value: unknown): boolean {
  if (Array.isArray(value)) return value.length === 0;
  if (typeof value === "object" && value !== null) return Object.keys(value).length === 0;
  return value === 0 || value === "" || value === false || value === undefined;
}

function typeMismatchError(
  value: Exclude<JsonValue, null>,
  type: string,
  context: DecodeContext,
  { showsNumber = false } = {},
): Error {
  return createBadRequestError(
    formatGoTypeError(value, {
      type,
      struct: context.struct,
      path: context.path.join("."),
      showsNumber,
    }),
  );
}
