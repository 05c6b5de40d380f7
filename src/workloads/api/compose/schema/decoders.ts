import { findClosestWord } from "../../../../lib/util/closest-word.ts";
import type { ExpansionBudget } from "../budget.ts";
import { ComposeError, createComposeError, type DiagnosticCollector } from "../diagnostics.ts";
import { toPlainValue, type YamlValue } from "../syntax/yaml.ts";
import {
  attachSourceInfo,
  getSourceInfo,
  type KeySourceInfo,
  type UnsupportedValue,
} from "./source-info.ts";

/**
 * Selects whether a file is interpreted as docker compose or as docker stack would interpret it.
 */
export type ComposeDialect = "compose" | "stack";

export interface YamlDecodeContext {
  readonly dialect: ComposeDialect;
  readonly diagnostics: DiagnosticCollector;
  /** Converts a path in the file to an absolute path. */
  readonly resolvePath: (path: string) => string;
  /** See `ComposeLoaderHost.isUpload`. */
  readonly isUpload: boolean;
  readonly budget: ExpansionBudget;
}

/** Decodes a value. Throws `ComposeError`, or records errors in the context and continues. */
export type YamlDecoder<T> = (value: YamlValue, context: YamlDecodeContext) => T;
export type YamlDecoderResult<R> = R extends YamlDecoder<infer T> ? T : never;

/** A key that is ignored or rejected in Compose projects, in stacks, or in both. */
interface LimitedField<T> {
  /** Decodes the key's value. Used only if `limitation` returns `undefined`. */
  readonly read: YamlDecoder<T> | undefined;
  readonly limitation: (dialect: ComposeDialect) => Omit<UnsupportedValue, "value"> | undefined;
}
type Field = YamlDecoder<unknown> | LimitedField<unknown>;
type FieldResult<F> = F extends LimitedField<infer T> ? T : YamlDecoderResult<F>;
type Struct<S> = { readonly [K in keyof S]?: FieldResult<S[K]> };

/** Declares a key that Kvorum ignores with a warning. */
export function declareIgnoredKey(reason: string): LimitedField<never> {
  return { read: undefined, limitation: () => ({ action: "ignore", reason }) };
}

/** Declares a key that has no effect on a deployment, under docker compose as under Kvorum. */
export function declareInertKey(reason: string): LimitedField<never> {
  return { read: undefined, limitation: () => ({ action: "accept", reason }) };
}

/**
 * Declares a key that Kvorum rejects, because ignoring the key would make the service unsafe or
 * useless.
 */
export function declareRejectedKey(reason: string): LimitedField<never> {
  return { read: undefined, limitation: () => ({ action: "refuse", reason }) };
}

/**
 * Declares a key that only docker compose applies. `field` decodes the key in a Compose project,
 * and a stack ignores the key with a warning.
 */
export function declareComposeOnlyKey<T>(field: YamlDecoder<T> | LimitedField<T>): LimitedField<T> {
  const { read, limitation } = toLimitedField(field);
  const reason = "docker stack does not apply it, unlike docker compose";
  return {
    read,
    limitation: (dialect) =>
      dialect === "stack" ? { action: "ignore", reason } : limitation(dialect),
  };
}

function toLimitedField<T>(field: YamlDecoder<T> | LimitedField<T>): LimitedField<T> {
  return typeof field === "function" ? { read: field, limitation: () => undefined } : field;
}

/** Returns `; did you mean "WORD"?`, or an empty string if no word is close to the input. */
export function formatSpellingSuggestion(input: string, words: readonly string[]): string {
  const word = findClosestWord(input, words);
  return word === undefined ? "" : `; did you mean ${JSON.stringify(word)}?`;
}

export function describeYamlKind({ kind }: YamlValue): string {
  return { map: "a mapping", list: "a list", text: "a string", empty: "empty" }[kind];
}

export function listOf<T>(read: YamlDecoder<T>): YamlDecoder<readonly T[]> {
  return (value, context) => {
    if (value.kind === "empty") return [];
    if (value.kind !== "list")
      throw createComposeError(
        value.at,
        `must be a list, not ${describeYamlKind(value)}${suggestList(value)}`,
      );
    return value.items
      .filter((item) => item.tag !== "reset")
      .map((item) => context.diagnostics.attempt(() => read(item, context)))
      .filter((item) => item !== undefined);
  };
}

function suggestList(value: YamlValue): string {
  const [key, first] = value.kind === "map" ? ([...value.entries][0] ?? []) : [undefined, value];
  if (first?.kind !== "text") return "";
  // Swap the order for links: the list syntax is `SERVICE:ALIAS`, but a mapping is written as
  // `ALIAS: SERVICE`.
  const pair = /\.links?$/.test(value.at.path) ? `${first.text}:${key}` : `${key}:${first.text}`;
  const item = key === undefined ? first.text.replace(/^-/, "") : pair;
  return `; did you mean ${JSON.stringify(`- ${item}`)} on the next line?`;
}

/** Returns a reader that accepts a list or a single item. */
export function oneOrMany<T>(read: YamlDecoder<T>): YamlDecoder<readonly T[]> {
  return shortOrLongSyntax((value, context) => [read(value, context)], listOf(read));
}

/** Returns a reader that uses the short syntax for strings and the long syntax otherwise. */
export function shortOrLongSyntax<T>(short: YamlDecoder<T>, long: YamlDecoder<T>): YamlDecoder<T> {
  return (value, context) => (value.kind === "text" ? short : long)(value, context);
}

/**
 * Returns a reader for a struct that can also be written as a single value. That value is assigned
 * to the field `key`.
 */
export function withShorthand<T>(key: string, read: YamlDecoder<T>): YamlDecoder<T> {
  return shortOrLongSyntax(
    (value, context) =>
      read({ at: value.at, kind: "map", entries: new Map([[key, value]]) }, context),
    read,
  );
}

/** Returns a reader for a struct that must have the specified key. */
export function withRequiredKey<K extends string, T extends { readonly [P in K]?: unknown }>(
  key: K,
  read: YamlDecoder<T>,
): YamlDecoder<T & { readonly [P in K]-?: NonNullable<T[P]> }> {
  return (value, context) => {
    const struct = read(value, context);
    if (struct[key] !== undefined) return struct as T & { [P in K]-?: NonNullable<T[P]> };
    // If the key is present but invalid, `read` has already reported an error, so do not report a
    // second one.
    if (getSourceInfo(struct).keys.has(key)) throw new ComposeError([]);
    throw createComposeError(value.at, `the key ${key} is required`);
  };
}

function getEntries(value: YamlValue): ReadonlyMap<string, YamlValue> {
  if (value.kind === "empty") return new Map();
  if (value.kind === "map") return value.entries;
  const [, key, text] = (value.kind === "text" && /^([\w-]+):(\S+)$/.exec(value.text)) || [];
  const advice = key === undefined ? "" : `; did you mean "${key}: ${text}"?`;
  throw createComposeError(value.at, `must be a mapping, not ${describeYamlKind(value)}${advice}`);
}

function getKeyOrigin({ at, tag }: YamlValue): KeySourceInfo {
  return tag === undefined ? { at } : { at, tag };
}

/** Returns a reader for a mapping with arbitrary keys. */
export function mappingOf<T>(read: YamlDecoder<T>): YamlDecoder<Readonly<Record<string, T>>> {
  return (value, context) => {
    const entries = [...getEntries(value)];
    const decoded = entries.flatMap(([key, entry]): [string, T][] => {
      if (entry.tag === "reset") return [];
      const item = context.diagnostics.attempt(() => read(entry, context));
      return item === undefined ? [] : [[key, item]];
    });
    const keys = new Map(entries.map(([key, entry]) => [key, getKeyOrigin(entry)]));
    return attachSourceInfo(Object.fromEntries(decoded), { at: value.at, keys });
  };
}

/**
 * Returns a reader for a mapping that can also be written as a list. `split` converts an item to a
 * key and an optional value.
 */
export function mappingOrList<T>(
  read: YamlDecoder<T>,
  split: (item: string) => readonly (string | undefined)[] = (item) => [item],
): YamlDecoder<Readonly<Record<string, T>>> {
  const readEntry: YamlDecoder<readonly [string, YamlValue]> = (item) => {
    if (item.kind !== "text")
      throw createComposeError(item.at, `must be a string, not ${describeYamlKind(item)}`);
    const [key = "", text] = split(item.text);
    if (key === "") throw createComposeError(item.at, "the name is empty");
    return [key, text === undefined ? { at: item.at, kind: "empty" } : { ...item, text }];
  };
  return (value, context) => {
    if (value.kind === "text")
      throw createComposeError(value.at, `must be a list or a mapping${suggestList(value)}`);
    if (value.kind !== "list") return mappingOf(read)(value, context);
    const entries = new Map(listOf(readEntry)(value, context));
    return mappingOf(read)({ at: value.at, kind: "map", entries }, context);
  };
}

/**
 * Returns a reader for a mapping with known keys. The reader skips `x-` extensions and empty
 * values. `hint` returns advice for an unknown key when there is no spelling suggestion.
 */
export function structOf<S extends Readonly<Record<string, Field>>>(
  fields: S,
  hint: (key: string) => string = () => "",
): YamlDecoder<Struct<S>> {
  const names = Object.keys(fields);
  return (value, context) => {
    const decoded: Record<string, unknown> = {};
    const keys = new Map<string, KeySourceInfo>();
    for (const [key, entry] of getEntries(value)) {
      if (key.startsWith("x-")) continue;
      // Decode a misspelled key as the closest known key, so that an invalid value is reported
      // along with the typo.
      const name = Object.hasOwn(fields, key) ? key : findClosestWord(key, names);
      if (name !== key) {
        const advice = name === undefined ? hint(key) : formatSpellingSuggestion(key, names);
        context.diagnostics.error(entry.at, `unknown key ${JSON.stringify(key)}${advice}`);
      }
      const field = name === undefined ? undefined : fields[name];
      if (name === undefined || field === undefined) continue;
      if (entry.kind === "empty" && entry.tag === undefined) continue;
      keys.set(name, getKeyOrigin(entry));
      if (entry.tag === "reset" || entry.kind === "empty") continue;
      const { read, limitation } = toLimitedField(field);
      const limit = limitation(context.dialect);
      if (limit !== undefined)
        keys.set(name, { at: entry.at, unsupported: { ...limit, value: toPlainValue(entry) } });
      else {
        const item = context.diagnostics.attempt(() => read?.(entry, context));
        if (item !== undefined) decoded[name] = item;
      }
    }
    return attachSourceInfo(decoded, { at: value.at, keys }) as Struct<S>;
  };
}
