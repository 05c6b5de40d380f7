import { posix } from "node:path";
import type { KvPair } from "../../../api/client/index.ts";
import { mergeLayers, parseLayers, selectLayerKeys } from "../../../api/mirror/index.ts";
import { fromTemplateBytes } from "../../../lib/template/bytes.ts";
import { TemplateFloat, type TemplateValue } from "../../../lib/template/values.ts";
import { SpelledNumber } from "../../../lib/util/encoding/spelled-json.ts";
import type { Rendering } from "../inputs/rendering.ts";
import { createQueryError, define, type FunctionTable, toText } from "./arguments.ts";
import { toSmallestInteger } from "./numbers.ts";

const KEY_QUERY = /^\/*([^@?]+)(?:@([\w.-]+))?$/;

type KeyPair = ReturnType<typeof toKeyPair>;

/** An unchanged entry of a mirror is the same object in each snapshot. */
const keyPairs = new WeakMap<KvPair, { readonly prefix: string; readonly pair: KeyPair }>();

/** Creates the functions that read keys. Until their keys have loaded, they return placeholders. */
export function createKeyFunctions(rendering: Rendering): FunctionTable {
  const readValue = (query: string): string | undefined => {
    if (query === "") return undefined;
    const { name: givenName, datacenter } = parseKeyQuery(query);
    const name = cleanKeyName(givenName);
    const entry = rendering.readKeys({ keys: [name], folders: [] }, datacenter)?.get(name);
    return entry && fromTemplateBytes(entry.value);
  };
  const defineList = (includes: (key: string) => boolean, { mayBeEmpty = true } = {}) =>
    define([toText], (query) => {
      if (query === "") return [];
      const { name, datacenter } = parseKeyQuery(query);
      // consul-template would read the clean prefix, but give each key a wrong name or omit it.
      if (cleanKeyName(name) !== name)
        throw new Error('a prefix cannot contain "//", or "." or ".." as a part. Remove it');
      const snapshot = rendering.readKeys({ keys: [], folders: [name] }, datacenter);
      const pairs = (snapshot?.list(name) ?? []).map((entry) => getKeyPair(entry, name));
      const listed = pairs.filter((pair) => includes(pair.Key));
      if (listed.length === 0 && !mayBeEmpty) rendering.waitFor(`keys under "${query}"`);
      return listed;
    });
  const isChild = (key: string): boolean => key !== "" && !key.includes("/");
  const isDescendant = (key: string): boolean => key !== "" && !key.endsWith("/");
  return {
    key: define([toText], (query) => {
      const value = readValue(query);
      if (value === undefined && query !== "") rendering.waitFor(`the key "${query}"`);
      return value ?? "";
    }),
    keyExists: define([toText], (query) => readValue(query) !== undefined),
    keyOrDefault: define([toText, toText], (query, fallback) => readValue(query) || fallback),
    ls: defineList(isChild),
    safeLs: defineList(isChild, { mayBeEmpty: false }),
    tree: defineList(isDescendant),
    safeTree: defineList(isDescendant, { mayBeEmpty: false }),
    layers(...names) {
      const layers = parseLayers(names.map(toText));
      const snapshot = rendering.readKeys(selectLayerKeys(layers), "");
      return snapshot && fromSettings(mergeLayers(layers, snapshot).value);
    },
  };
}

function parseKeyQuery(query: string): { readonly name: string; readonly datacenter: string } {
  const [, name, datacenter = ""] = KEY_QUERY.exec(query) ?? [];
  if (name === undefined) throw createQueryError("KEY or KEY@DATACENTER", query);
  return { name: name === "/" ? "" : name, datacenter };
}

/** Resolves `//`, `.` and `..`, as does the agent's redirect, which consul-template follows. */
function cleanKeyName(name: string): string {
  return posix.normalize(`/${name}`).slice(1);
}

/** Converts an entry, unless it was last converted for the same prefix. */
function getKeyPair(entry: KvPair, prefix: string): KeyPair {
  const known = keyPairs.get(entry);
  if (known?.prefix === prefix) return known.pair;
  const pair = toKeyPair(entry, prefix);
  keyPairs.set(entry, { prefix, pair });
  return pair;
}

function toKeyPair(entry: KvPair, prefix: string) {
  return {
    Path: entry.key,
    Key: entry.key.slice(prefix.length).replace(/^\/+/, ""),
    Value: fromTemplateBytes(entry.value),
    CreateIndex: entry.createIndex,
    ModifyIndex: entry.modifyIndex,
    LockIndex: entry.lockIndex,
    Flags: toSmallestInteger(entry.flags),
    Session: entry.session,
  };
}

/**
 * Converts merged settings. Unlike in `parseJSON`, a number prints as it is spelled, and it is an
 * error to read a missing field or to print `null`.
 */
function fromSettings(value: unknown): TemplateValue {
  if (Array.isArray(value)) return value.map(fromSettings);
  if (Buffer.isBuffer(value)) return fromTemplateBytes(value);
  if (value instanceof SpelledNumber) return new TemplateFloat(Number(value.text), value.text);
  // The cast is safe because the remaining scalars are those of JSON.
  if (typeof value !== "object" || value === null) return value as TemplateValue;
  return new Map(Object.entries(value).map(([name, member]) => [name, fromSettings(member)]));
}
