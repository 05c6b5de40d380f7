import { parseByteSize } from "../../../lib/util/byte-size.ts";
import { findClosestWord } from "../../../lib/util/closest-word.ts";
import { DurationError, parseDuration } from "../../../lib/util/duration.ts";
import { splitShellWords } from "../../../lib/util/shell-words.ts";
import { parseFlagBoolean } from "../../flags.ts";
import { type ComposeValue, createComposeError } from "./values.ts";

/**
 * Decodes a Compose value. Throws a `BadRequestError` with the source location if it is invalid.
 */
export type ComposeReader<T> = (value: ComposeValue) => T;
export type ComposeReaderResult<R> = R extends ComposeReader<infer T> ? T : never;

export const stringValue: ComposeReader<string> = (value) => {
  if (value.kind !== "text")
    throw createComposeError(
      value.at,
      `must be a text${value.kind === "empty" ? ", but is empty" : `, not a ${describeKind(value)}`}`,
    );
  return value.text;
};

/** Returns a reader that accepts one of the specified words, ignoring case. */
export function oneOf<W extends string>(...words: readonly W[]): ComposeReader<W> {
  return (value) => {
    const input = stringValue(value);
    const known = words.find((each) => each === input.toLowerCase());
    if (known === undefined)
      throw createComposeError(value.at, `${JSON.stringify(input)} is none of ${words.join(", ")}`);
    return known;
  };
}

/**
 * Returns a reader that parses a string with `read`, and adds the source location to its errors.
 */
export function parseWith<T>(read: (stringValue: string) => T): ComposeReader<T> {
  return (value) => {
    const input = stringValue(value);
    try {
      return read(input);
    } catch (error) {
      throw createComposeError(value.at, error instanceof Error ? error.message : String(error));
    }
  };
}

export const integerValue = parseWith((input) => {
  if (!/^[+-]?\d+$/.test(input))
    throw new Error(`must be an integer, not ${JSON.stringify(input)}`);
  return Number(input);
});

export const decimalValue = parseWith((input) => {
  if (input.trim() === "" || !Number.isFinite(Number(input)))
    throw new Error(`must be a number, not ${JSON.stringify(input)}`);
  return Number(input);
});

const WORDS: Readonly<Record<string, boolean>> = {
  yes: true,
  y: true,
  on: true,
  no: false,
  n: false,
  off: false,
};

export const booleanValue = parseWith((input) => {
  const value = WORDS[input.toLowerCase()] ?? parseFlagBoolean(input.toLowerCase());
  if (value === undefined) throw new Error(`must be true or false, not ${JSON.stringify(input)}`);
  return value;
});

/** Reads a duration as nanoseconds. */
export const durationValue = parseWith((input) => {
  try {
    return Number(parseDuration(input.replaceAll(" ", "")));
  } catch (error) {
    if (!(error instanceof DurationError)) throw error;
    throw new Error(`must be a duration such as 1m30s, not ${JSON.stringify(input)}`);
  }
});

export const byteSizeValue = parseWith(parseByteSize);

/** Reads a file mode. Both `0440` and `0o440` are octal. */
export const fileModeValue = parseWith((input) => {
  const octal = /^0o?([0-7]+)$/.exec(input)?.[1];
  if (octal === undefined && !/^\d+$/.test(input))
    throw new Error(`must be permissions such as 0440, not ${JSON.stringify(input)}`);
  return octal === undefined ? Number(input) : Number.parseInt(octal, 8);
});

export function listOf<T>(read: ComposeReader<T>): ComposeReader<readonly T[]> {
  return (value) => {
    if (value.kind === "empty") return [];
    if (value.kind !== "list")
      throw createComposeError(value.at, `must be a list, not a ${describeKind(value)}`);
    return value.items.map(read);
  };
}

/** Returns a reader that accepts a list or a single item. */
export function oneOrMany<T>(read: ComposeReader<T>): ComposeReader<readonly T[]> {
  const several = listOf(read);
  return (value) => (value.kind === "text" ? [read(value)] : several(value));
}

/** Reads a command from a list of arguments, or from a string that is split using shell rules. */
export const commandValue: ComposeReader<readonly string[]> = (value) =>
  value.kind === "text" ? parseWith(splitShellWords)(value) : listOf(stringValue)(value);

export function mappingOf<T>(read: ComposeReader<T>): ComposeReader<Readonly<Record<string, T>>> {
  return (value) => {
    if (value.kind === "empty") return {};
    if (value.kind !== "map")
      throw createComposeError(value.at, `must be a mapping, not a ${describeKind(value)}`);
    return Object.fromEntries([...value.entries].map(([name, each]) => [name, read(each)]));
  };
}

const nullableText: ComposeReader<string | null> = (value) =>
  value.kind === "empty" ? null : stringValue(value);

/**
 * Returns a reader for a `NAME: value` mapping or a list of `NAME=value`. A bare name maps to null.
 */
export function keyValuePairs(sign = "="): ComposeReader<Readonly<Record<string, string | null>>> {
  return (value) => {
    if (value.kind !== "list") return mappingOf(nullableText)(value);
    return Object.fromEntries(
      value.items.map((item): [string, string | null] => {
        const input = stringValue(item);
        const at = input.indexOf(sign);
        return at < 0 ? [input, null] : [input.slice(0, at), input.slice(at + 1)];
      }),
    );
  };
}

type Members<S> = { readonly [K in keyof S]?: ComposeReaderResult<S[K]> };

/**
 * Returns a reader for a mapping with known keys. It ignores `x-` extension fields and empty
 * values.
 */
export function structOf<S extends Readonly<Record<string, ComposeReader<unknown>>>>(
  readers: S,
): ComposeReader<Members<S>> {
  return (value) => {
    if (value.kind === "empty") return {};
    if (value.kind !== "map")
      throw createComposeError(value.at, `must be a mapping, not a ${describeKind(value)}`);
    const read: Record<string, unknown> = {};
    for (const [name, each] of value.entries) {
      if (name.startsWith("x-")) continue;
      const reader = Object.hasOwn(readers, name) ? readers[name] : undefined;
      if (reader === undefined)
        throw createComposeError(each.at, formatUnknownKey(name, Object.keys(readers)));
      if (each.kind !== "empty") read[name] = reader(each);
    }
    return read as Members<S>;
  };
}

function formatUnknownKey(name: string, known: readonly string[]): string {
  const suggestion = findClosestWord(name, known);
  return `unknown key ${JSON.stringify(name)}${suggestion === undefined ? "" : `; did you mean ${JSON.stringify(suggestion)}?`}`;
}

/** Returns a reader that uses the short syntax for strings and the long syntax otherwise. */
export function shortOrLong<T>(short: ComposeReader<T>, long: ComposeReader<T>): ComposeReader<T> {
  return (value) => (value.kind === "text" ? short(value) : long(value));
}

function describeKind({ kind }: ComposeValue): string {
  return kind === "map" ? "mapping" : kind;
}
