import { DurationError, parseDuration } from "../../../lib/util/duration.ts";
import { flagTruth } from "../../flags.ts";
import { nearest } from "../../nearest.ts";
import { bytesOf, wordsOf } from "../spec/values.ts";
import { composeFault, type Value } from "./values.ts";

/** Makes of a value what its key stands for. Throws a `BadRequestError` that says where it is wrong. */
export type Reader<T> = (value: Value) => T;
export type ReadBy<R> = R extends Reader<infer T> ? T : never;

export const text: Reader<string> = (value) => {
  if (value.kind !== "text") throw composeFault(value.at, `must be a text${value.kind === "empty" ? ", but is empty" : `, not a ${nameOf(value)}`}`);
  return value.text;
};

/** One of several words. */
export function word<W extends string>(...words: readonly W[]): Reader<W> {
  return (value) => {
    const given = text(value);
    const known = words.find((each) => each === given.toLowerCase());
    if (known === undefined) throw composeFault(value.at, `${JSON.stringify(given)} is none of ${words.join(", ")}`);
    return known;
  };
}

/** A text that a function understands, which throws an `Error` otherwise. */
export function parsed<T>(read: (text: string) => T): Reader<T> {
  return (value) => {
    const given = text(value);
    try {
      return read(given);
    } catch (error) {
      throw composeFault(value.at, error instanceof Error ? error.message : String(error));
    }
  };
}

export const whole = parsed((given) => {
  if (!/^[+-]?\d+$/.test(given)) throw new Error(`must be a whole number, not ${JSON.stringify(given)}`);
  return Number(given);
});

export const decimal = parsed((given) => {
  if (given.trim() === "" || !Number.isFinite(Number(given))) throw new Error(`must be a number, not ${JSON.stringify(given)}`);
  return Number(given);
});

const WORDS: Readonly<Record<string, boolean>> = { yes: true, y: true, on: true, no: false, n: false, off: false };

export const truth = parsed((given) => {
  const value = WORDS[given.toLowerCase()] ?? flagTruth(given.toLowerCase());
  if (value === undefined) throw new Error(`must be true or false, not ${JSON.stringify(given)}`);
  return value;
});

/** Nanoseconds. */
export const duration = parsed((given) => {
  try {
    return Number(parseDuration(given.replaceAll(" ", "")));
  } catch (error) {
    if (!(error instanceof DurationError)) throw error;
    throw new Error(`must be a duration such as 1m30s, not ${JSON.stringify(given)}`);
  }
});

export const bytes = parsed(bytesOf);

/** Permissions: `0440` is octal, as is `0o440`. */
export const permissions = parsed((given) => {
  const octal = /^0o?([0-7]+)$/.exec(given)?.[1];
  if (octal === undefined && !/^\d+$/.test(given)) throw new Error(`must be permissions such as 0440, not ${JSON.stringify(given)}`);
  return octal === undefined ? Number(given) : Number.parseInt(octal, 8);
});

export function list<T>(read: Reader<T>): Reader<readonly T[]> {
  return (value) => {
    if (value.kind === "empty") return [];
    if (value.kind !== "list") throw composeFault(value.at, `must be a list, not a ${nameOf(value)}`);
    return value.items.map(read);
  };
}

/** A list, or a value of it alone. */
export function some<T>(read: Reader<T>): Reader<readonly T[]> {
  const several = list(read);
  return (value) => (value.kind === "text" ? [read(value)] : several(value));
}

/** A command: words, or a line that is split as a shell does it. */
export const command: Reader<readonly string[]> = (value) => (value.kind === "text" ? parsed(wordsOf)(value) : list(text)(value));

export function mapping<T>(read: Reader<T>): Reader<Readonly<Record<string, T>>> {
  return (value) => {
    if (value.kind === "empty") return {};
    if (value.kind !== "map") throw composeFault(value.at, `must be a mapping, not a ${nameOf(value)}`);
    return Object.fromEntries([...value.entries].map(([name, each]) => [name, read(each)]));
  };
}

const orNothing: Reader<string | null> = (value) => (value.kind === "empty" ? null : text(value));

/** `NAME: value`, or a list of `NAME=value`; a name alone has no value. */
export function pairs(sign = "="): Reader<Readonly<Record<string, string | null>>> {
  return (value) => {
    if (value.kind !== "list") return mapping(orNothing)(value);
    return Object.fromEntries(
      value.items.map((item): [string, string | null] => {
        const given = text(item);
        const at = given.indexOf(sign);
        return at < 0 ? [given, null] : [given.slice(0, at), given.slice(at + 1)];
      }),
    );
  };
}

type Members<S> = { readonly [K in keyof S]?: ReadBy<S[K]> };

/** A mapping with certain keys; `x-…` are for whoever wrote it. An empty value is as good as none. */
export function struct<S extends Readonly<Record<string, Reader<unknown>>>>(readers: S): Reader<Members<S>> {
  return (value) => {
    if (value.kind === "empty") return {};
    if (value.kind !== "map") throw composeFault(value.at, `must be a mapping, not a ${nameOf(value)}`);
    const read: Record<string, unknown> = {};
    for (const [name, each] of value.entries) {
      if (name.startsWith("x-")) continue;
      const reader = Object.hasOwn(readers, name) ? readers[name] : undefined;
      if (reader === undefined) throw composeFault(each.at, unknownKey(name, Object.keys(readers)));
      if (each.kind !== "empty") read[name] = reader(each);
    }
    return read as Members<S>;
  };
}

function unknownKey(name: string, known: readonly string[]): string {
  const meant = nearest(name, known);
  return `unknown key ${JSON.stringify(name)}${meant === undefined ? "" : `; did you mean ${JSON.stringify(meant)}?`}`;
}

/** A text as the short form of a mapping. */
export function shortOr<T>(short: Reader<T>, long: Reader<T>): Reader<T> {
  return (value) => (value.kind === "text" ? short(value) : long(value));
}

function nameOf({ kind }: Value): string {
  return kind === "map" ? "mapping" : kind;
}
