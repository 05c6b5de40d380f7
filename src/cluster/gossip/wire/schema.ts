import { GossipMsgpackWriter } from "./pack.ts";
import type { GossipMsgpackReader } from "./unpack.ts";

/** Encodes and decodes values of one type. */
export interface Codec<T> {
  /** The value of a missing or nil field. */
  readonly zero: T;
  write(out: GossipMsgpackWriter, value: T): void;
  read(from: GossipMsgpackReader): T;
}

const integer = (max: number): Codec<number> => ({
  zero: 0,
  write: (out, value) => out.int(value),
  read: (from) => from.unsigned(max),
});

export const stringCodec: Codec<string> = {
  zero: "",
  write: (out, value) => out.text(value),
  read: (from) => from.text(),
};
/** A byte string, where `undefined` is nil. */
export const bytesCodec: Codec<Uint8Array | undefined> = {
  zero: undefined,
  write: (out, value) => (value === undefined ? out.nil() : out.raw(value)),
  read: (from) => from.raw(),
};
export const boolCodec: Codec<boolean> = {
  zero: false,
  write: (out, value) => out.bool(value),
  read: (from) => from.bool(),
};
export const floatCodec: Codec<number> = {
  zero: 0,
  write: (out, value) => out.float(value),
  read: (from) => from.float(),
};
export const uint8Codec = integer(0xff);
export const uint16Codec = integer(0xffff);
export const uint32Codec = integer(0xffff_ffff);
/** A non-negative int64 within the safe integer range, for counts and ports. */
export const safeUintCodec = integer(Number.MAX_SAFE_INTEGER);
export const uint64Codec: Codec<bigint> = {
  zero: 0n,
  write: (out, value) => out.int(value),
  read: (from) => from.uint64(),
};
export const int64Codec: Codec<bigint> = {
  zero: 0n,
  write: (out, value) => out.int(value),
  read: (from) => from.int64(),
};

/** Returns a list codec. `undefined` is encoded as nil, as Go does for a nil slice. */
export function listCodec<T>(element: Codec<T>): Codec<readonly T[] | undefined> {
  return {
    zero: undefined,
    write(out, value) {
      if (value === undefined) return out.nil();
      out.list(value.length);
      for (const each of value) element.write(out, each);
    },
    read(from) {
      const length = from.list();
      if (length === undefined) return undefined;
      const values: T[] = [];
      for (let at = 0; at < length; at++) values.push(element.read(from));
      return values;
    },
  };
}

/** Returns a codec for a map with string keys. */
export function mapCodec<T>(element: Codec<T>): Codec<ReadonlyMap<string, T> | undefined> {
  return {
    zero: undefined,
    write(out, value) {
      if (value === undefined) return out.nil();
      out.map(value.size);
      for (const [key, each] of value) {
        out.text(key);
        element.write(out, each);
      }
    },
    read(from) {
      if (from.isNil()) {
        from.skip();
        return undefined;
      }
      const values = new Map<string, T>();
      for (let left = from.map(); left > 0; left--) values.set(from.text(), element.read(from));
      return values;
    },
  };
}

/** Returns a codec for a nullable value, like a Go pointer. */
export function nullableCodec<T>(inner: Codec<T>): Codec<T | undefined> {
  return {
    zero: undefined,
    write: (out, value) => (value === undefined ? out.nil() : inner.write(out, value)),
    read(from) {
      if (!from.isNil()) return inner.read(from);
      from.skip();
      return undefined;
    },
  };
}

interface Field<T> {
  readonly wire: string;
  readonly codec: Codec<T>;
  /** Omit the field when it has the zero value. */
  readonly optional?: boolean;
}
type Fields<T> = { readonly [K in keyof T]-?: Field<T[K]> };

/**
 * Returns a codec that encodes a struct as a map with bytewise sorted keys. `fields` must be in Go
 * declaration order, because a peer may encode the struct as a list. When decoding, unknown keys
 * are skipped and missing fields get their zero value.
 */
export function structCodec<T extends object>(fields: Fields<T>): Codec<T> {
  const declared = Object.entries(fields) as [keyof T & string, Field<T[keyof T & string]>][];
  const sorted = declared.toSorted(([, a], [, b]) => (a.wire < b.wire ? -1 : 1));
  const byWire = new Map(
    declared.map(([name, field]) => [field.wire, { name, codec: field.codec }]),
  );
  const zero = Object.fromEntries(declared.map(([name, field]) => [name, field.codec.zero])) as T;
  return {
    zero,
    write(out, value) {
      const present = sorted.filter(
        ([name, field]) => field.optional !== true || value[name] !== field.codec.zero,
      );
      out.map(present.length);
      for (const [name, field] of present) {
        out.text(field.wire);
        field.codec.write(out, value[name]);
      }
    },
    read(from) {
      const value = { ...zero };
      if (from.isList()) {
        const length = from.list() ?? 0;
        for (let at = 0; at < length; at++) {
          const field = declared[at];
          if (field === undefined) from.skip();
          else value[field[0]] = field[1].codec.read(from);
        }
        return value;
      }
      for (let left = from.map(); left > 0; left--) {
        const field = byWire.get(from.text());
        if (field === undefined) from.skip();
        else value[field.name] = field.codec.read(from);
      }
      return value;
    },
  };
}

/** Encodes a message after the byte that identifies its type. */
export function encodeWithType<T>(type: number, codec: Codec<T>, value: T): Buffer {
  const out = new GossipMsgpackWriter();
  out.byte(type);
  codec.write(out, value);
  return out.bytes();
}
