import type { ByteString } from "./byte-string.ts";
import { KvorumError } from "./errors.ts";
import { flatString } from "./flat-string.ts";

/**
 * Takes plain data that was decoded from bytes, stored here or sent by another server, and gives it with its type. Throws `ShapeError` when it is not of
 * that shape. `path` names the place for the message.
 */
export type Shape<T> = (value: unknown, path: string) => T;

/** One shape for each member, the optional ones included: whoever adds a member to a type has to say here how it is read. */
export type Members<T extends object> = { readonly [K in keyof T]-?: Shape<Pick<T, K> extends Required<Pick<T, K>> ? T[K] : T[K] | undefined> };

/** Data that is not of its shape: the code is `corrupt`, as for stored data; whoever reads requests says so in other words. */
export class ShapeError extends KvorumError {
  override readonly name = "ShapeError";
  /** What is wrong with which member, such as `session.ttl is not text`. */
  readonly fault: string;

  constructor(wanted: string, path: string) {
    const fault = `${path} is not ${wanted}`;
    super("corrupt", `Cannot read stored data: ${fault}`);
    this.fault = fault;
  }
}

export const text: Shape<string> = (value, path) => (typeof value === "string" ? flatString(value) : wrong("text", path));
export const flag: Shape<boolean> = (value, path) => (typeof value === "boolean" ? value : wrong("true or false", path));
/** Any number, infinite ones included. */
export const real: Shape<number> = (value, path) => (typeof value === "number" ? value : wrong("a number", path));
/** A time in milliseconds or another unit, which may have a fraction or be negative. */
export const finite: Shape<number> = (value, path) => (typeof value === "number" && Number.isFinite(value) ? value : wrong("a finite number", path));
export const whole: Shape<number> = (value, path) => (typeof value === "number" && Number.isSafeInteger(value) ? value : wrong("a whole number", path));
/** A whole number from 0. */
export const count: Shape<number> = (value, path) =>
  typeof value === "number" && Number.isSafeInteger(value) && value >= 0 ? value : wrong("a whole number from 0", path);
export const bytes: Shape<Uint8Array> = (value, path) => (value instanceof Uint8Array ? value : wrong("bytes", path));
/** A uint64; 0 may come as a plain number, for it is the usual one and the store shares it. */
export const uint64: Shape<bigint> = (value, path) => {
  if (value === 0) return 0n;
  return typeof value === "bigint" && value >= 0n && value < 1n << 64n ? value : wrong("a uint64", path);
};
/** Anything plain: settings that are kept and not looked into. */
export const plain: Shape<unknown> = (value) => value;

/** Bytes as text: no character is above 0xff. */
export const byteString: Shape<ByteString> = (value, path) => {
  const given = text(value, path);
  for (let at = 0; at < given.length; at++) if (given.charCodeAt(at) > 0xff) return wrong("bytes as text", path);
  return given as ByteString; // just checked
};

/** `null` counts as absent. */
export function optional<T>(shape: Shape<T>): Shape<T | undefined> {
  return (value, path) => (value === undefined || value === null ? undefined : shape(value, path));
}

export function list<T>(shape: Shape<T>): Shape<readonly T[]> {
  return (value, path) => (Array.isArray(value) ? value.map((each: unknown, at) => shape(each, `${path}[${at}]`)) : wrong("a list", path));
}

export function dictionary<T>(shape: Shape<T>): Shape<Readonly<Record<string, T>>> {
  return (value, path) => Object.fromEntries(Object.entries(object(value, path)).map(([key, each]) => [key, shape(each, `${path}.${key}`)]));
}

export function oneOf<T extends string>(...words: readonly T[]): Shape<T> {
  return (value, path) => words.find((word) => word === value) ?? wrong(words.join(" or "), path);
}

/** An object of these members and no others, which a newer server may send; members that are `undefined` are left out. */
export function record<T extends object>(members: Members<NoInfer<T>>): Shape<T> {
  const entries = Object.entries(members) as [string, Shape<unknown>][];
  return (value, path) => {
    const given = object(value, path);
    const made: Record<string, unknown> = {};
    for (const [key, shape] of entries) {
      const member = shape(given[key], `${path}.${key}`);
      if (member !== undefined) made[key] = member;
    }
    return made as T;
  };
}

/** An object that has at least these members. It is given as it came: who uses it looks at the rest. */
export function having<T extends object>(members: Partial<Members<NoInfer<T>>>): Shape<T> {
  const entries = Object.entries(members) as [string, Shape<unknown>][];
  return (value, path) => {
    const given = object(value, path);
    for (const [name, shape] of entries) shape(given[name], `${path}.${name}`);
    return given as T;
  };
}

/** One of several records, told apart by a member. */
export function variants<T extends object>(tag: string, shapes: Readonly<Record<string, Shape<T>>>): Shape<T> {
  return (value, path) => {
    const name = object(value, path)[tag];
    const shape = typeof name === "string" && Object.hasOwn(shapes, name) ? shapes[name] : undefined;
    return shape === undefined ? wrong(Object.keys(shapes).join(" or "), `${path}.${tag}`) : shape(value, path);
  };
}

/** What an object says of itself; for decoders that look before they choose a shape. */
export function object(value: unknown, path: string): Readonly<Record<string, unknown>> {
  const isObject = typeof value === "object" && value !== null && !Array.isArray(value) && !(value instanceof Uint8Array);
  return isObject ? (value as Readonly<Record<string, unknown>>) : wrong("an object", path);
}

export function wrong(wanted: string, path: string): never {
  throw new ShapeError(wanted, path);
}
