import { base64Fault } from "../../../lib/util/base64-fault.ts";
import { formatGoTypeError } from "../../../lib/util/go-type-error.ts";
import { isJsonArray, isJsonObject, type JsonObject, type JsonValue } from "../../../lib/util/json.ts";
import { badRequest } from "../fault.ts";

/**
 * Reads JSON as Go's `encoding/json` reads it into a type, and keeps what Go would print again: names of members count in any case, `null` changes nothing,
 * members nobody knows are passed over (and told), and what is empty is left out where Go leaves it out.
 */
export interface Shape<T> {
  /** Go's name of the type, as its messages have it. */
  readonly type: string;
  /** What stands there when nothing was said. */
  readonly zero: T;
  /** `null` never comes here. Throws what Docker answers to a value of another kind. */
  read(value: Exclude<JsonValue, null>, place: Place): T;
}

/** Where a value stands: Go names the innermost struct, and the path from the outermost. */
export interface Place {
  readonly struct: string;
  readonly path: readonly string[];
  /** Paths of members that no type knows and that have a value, for whoever tells the user. */
  readonly unknown: string[];
}

/** A member of a struct. `always`: printed even when it is zero; `filled`: left out when it is zero; `given`: left out when nothing was said. */
export interface Member<T, Kind extends "always" | "filled" | "given"> {
  readonly kind: Kind;
  readonly shape: Shape<T>;
}
export const always = <T>(shape: Shape<T>): Member<T, "always"> => ({ kind: "always", shape });
export const filled = <T>(shape: Shape<T>): Member<T, "filled"> => ({ kind: "filled", shape });
export const given = <T>(shape: Shape<T>): Member<T, "given"> => ({ kind: "given", shape });

type Members = Readonly<Record<string, Member<unknown, "always" | "filled" | "given">>>;
type Always<M extends Members> = { [K in keyof M]: M[K] extends Member<unknown, "always"> ? K : never }[keyof M];
type ValueOf<M> = M extends Member<infer T, infer _> ? T : never;
/** What a struct of these members is read as. */
export type Struct<M extends Members> = { readonly [K in Always<M>]: ValueOf<M[K]> } & {
  readonly [K in Exclude<keyof M, Always<M>>]?: ValueOf<M[K]>;
};
/** What a shape reads. */
export type Read<S> = S extends Shape<infer T> ? T : never;

/** Reads a whole body. `unknown` are the members that no type knows. */
export function readBody<T>(shape: Shape<T>, body: JsonValue): { readonly value: T; readonly unknown: readonly string[] } {
  const unknown: string[] = [];
  return { value: body === null ? shape.zero : shape.read(body, { struct: "", path: [], unknown }), unknown };
}

export function struct<M extends Members>(type: string, members: M): Shape<Struct<M>> {
  const names = new Map(Object.keys(members).map((name) => [name.toLowerCase(), name]));
  const zero = Object.fromEntries(Object.entries(members).flatMap(([name, { kind, shape }]) => (kind === "always" ? [[name, shape.zero]] : [])));
  const bare = type.slice(type.lastIndexOf(".") + 1);
  return {
    type,
    zero: zero as Struct<M>,
    read(value, place) {
      if (!isJsonObject(value)) throw mismatch(value, type, place);
      const found: Record<string, unknown> = { ...zero };
      for (const [name, member] of entriesOf(value)) {
        const known = names.get(name.toLowerCase());
        const path = [...place.path, known ?? name];
        const field = known === undefined ? undefined : members[known];
        if (known === undefined || field === undefined) {
          if (member !== null && !isZero(member)) place.unknown.push(path.join("."));
        } else if (member !== null) found[known] = field.shape.read(member, { ...place, struct: bare, path });
        if (known !== undefined && field?.kind === "filled" && isZero(found[known])) delete found[known];
      }
      return found as Struct<M>;
    },
  };
}

export function text(type = "string"): Shape<string> {
  return {
    type,
    zero: "",
    read(value, place) {
      if (typeof value !== "string") throw mismatch(value, type, place);
      return value;
    },
  };
}

export const flag: Shape<boolean> = {
  type: "bool",
  zero: false,
  read(value, place) {
    if (typeof value !== "boolean") throw mismatch(value, "bool", place);
    return value;
  },
};

const RANGES = {
  int: [-(2n ** 63n), 2n ** 63n - 1n],
  int64: [-(2n ** 63n), 2n ** 63n - 1n],
  uint32: [0n, 2n ** 32n - 1n],
  uint64: [0n, 2n ** 64n - 1n],
} as const;

/** A whole number. Beyond 2^53 it is rounded: no setting needs it to the last digit. */
export function whole(range: keyof typeof RANGES, type: string = range): Shape<number> {
  const [least, most] = RANGES[range];
  return {
    type,
    zero: 0,
    read(value, place) {
      if (typeof value !== "number" && typeof value !== "bigint") throw mismatch(value, type, place);
      if (typeof value === "number" && !Number.isInteger(value)) throw mismatch(value, type, place, { showsNumber: true });
      if (value < least || value > most) throw mismatch(value, type, place, { showsNumber: true });
      return Number(value);
    },
  };
}

export const duration = whole("int64", "time.Duration");

export const fraction: Shape<number> = {
  type: "float32",
  zero: 0,
  read(value, place) {
    if (typeof value !== "number" && typeof value !== "bigint") throw mismatch(value, "float32", place);
    return Number(value);
  },
};

/** Bytes, in base 64. */
export const bytes: Shape<string> = {
  type: "[]uint8",
  zero: "",
  read(value, place) {
    if (typeof value !== "string") throw mismatch(value, "[]uint8", place);
    const fault = base64Fault(value);
    if (fault !== undefined) throw badRequest(`illegal base64 data at input byte ${fault}`);
    return value.replace(/[\r\n]/g, "");
  },
};

export function list<T>(of: Shape<T>, type = `[]${of.type}`): Shape<readonly T[]> {
  return {
    type,
    zero: [],
    read(value, place) {
      if (!isJsonArray(value)) throw mismatch(value, type, place);
      return value.map((item) => (item === null ? of.zero : of.read(item, place)));
    },
  };
}

export function dictionary<T>(of: Shape<T>): Shape<Readonly<Record<string, T>>> {
  return {
    type: `map[string]${of.type}`,
    zero: {},
    read(value, place) {
      if (!isJsonObject(value)) throw mismatch(value, `map[string]${of.type}`, place);
      // a plain object, with a member of any name: `fromEntries` defines, it does not assign
      return Object.fromEntries(entriesOf(value).map(([name, item]) => [name, item === null ? of.zero : of.read(item, place)]));
    },
  };
}

function entriesOf(value: JsonObject): [string, JsonValue][] {
  return Object.entries(value).map(([name, member]) => [name, member ?? null]);
}

/** Go's `omitempty`: a struct is never empty, whatever is in it. */
function isZero(value: unknown): boolean {
  if (Array.isArray(value)) return value.length === 0;
  if (typeof value === "object" && value !== null) return Object.keys(value).length === 0;
  return value === 0 || value === "" || value === false || value === undefined;
}

function mismatch(value: Exclude<JsonValue, null>, type: string, place: Place, { showsNumber = false } = {}): Error {
  return badRequest(formatGoTypeError(value, { type, struct: place.struct, path: place.path.join("."), showsNumber }));
}
