import { formatTemplateValue, sprintf } from "../../../lib/template/format.ts";
import {
  getSortedEntries,
  getTypedKey,
  IntegerKeyMap,
  isNil,
  isTemplateList,
  isTemplateMap,
  isTemplateStruct,
  isTruthy,
  METHODS,
  MixedKeyMap,
  TemplateFloat,
  type TemplateFunction,
  type TemplateMap,
  type TemplateStruct,
  type TemplateValue,
  ZeroValueMap,
} from "../../../lib/template/values.ts";
import {
  createTypeError,
  define,
  type FunctionTable,
  toAny,
  toList,
  toMap,
  toText,
  toWritableMap,
} from "./arguments.ts";
import { NIL_LIST } from "./json.ts";

const INTEGER_MARK = "|int";

export const COLLECTION_FUNCTIONS: FunctionTable = {
  in: define([toAny, toAny], contains),
  contains: define([toAny, toAny], (item, list) => contains(list, item)),
  containsAll: defineQuantifier((found) => !found.includes(false)),
  containsAny: defineQuantifier((found) => found.includes(true)),
  containsNone: defineQuantifier((found) => !found.includes(true)),
  containsNotAll: defineQuantifier((found) => found.includes(false)),
  byKey: define([toStructs], groupByFolder),
  byTag: define([toStructs], (rows) =>
    groupBy(new ZeroValueMap([]), rows, (row) => toList(getField(row, "Tags")).map(toText)),
  ),
  byPort: define([toStructs], (rows) =>
    groupBy(new IntegerKeyMap([]), rows, (row) => [String(getField(row, "Port"))]),
  ),
  byMeta: define([toText, toStructs], (names, rows) =>
    groupBy(new ZeroValueMap([]), rows, (row) => [buildMetaGroupName(names, row)]),
  ),
  explode: define([toStructs], (pairs) =>
    explode(pairs.map((pair) => [toText(getField(pair, "Key")), pair["Value"]])),
  ),
  explodeMap: define([toMap], (map) => explode(getSortedEntries(map))),
  mergeMap: define([toWritableMap, toMap], (target, source) => merge(target, source, false)),
  mergeMapWithOverride: define([toWritableMap, toMap], (target, source) =>
    merge(target, source, true),
  ),
};

/** Reports whether a list has an item, or a string has a substring. */
export function contains(list: TemplateValue, item: TemplateValue): boolean {
  if (typeof list === "string") return typeof item === "string" && list.includes(item);
  if (!isTemplateList(list)) return false;
  if (!(item instanceof TemplateFloat)) return list.includes(item);
  return list.some((member) => member instanceof TemplateFloat && member.value === item.value);
}

/** Creates `scratch`, the variables that last for one rendering of a template. */
export function createScratch(): TemplateStruct {
  const values = new Map<string, TemplateValue>();
  const openMap = (name: string): Map<string, TemplateValue> => {
    if (!values.has(name)) values.set(name, new ZeroValueMap());
    return toWritableMap(values.get(name));
  };
  const set = (map: Map<string, TemplateValue>, key: string, value: TemplateValue): string => {
    map.set(key, value);
    return "";
  };
  const setIfNew: typeof set = (map, key, value) => (map.has(key) ? "" : set(map, key, value));
  const methods: FunctionTable = {
    Key: define([toText], (name) => values.has(name)),
    Get: define([toText], (name) => values.get(name)),
    Set: define([toText, toAny], (name, value) => set(values, name, value)),
    SetX: define([toText, toAny], (name, value) => setIfNew(values, name, value)),
    MapSet: define([toText, toText, toAny], (name, key, value) => set(openMap(name), key, value)),
    MapSetX: define([toText, toText, toAny], (name, key, value) =>
      setIfNew(openMap(name), key, value),
    ),
    MapValues: define([toText], (name) => {
      const map = values.get(name);
      return isTemplateMap(map) ? getSortedEntries(map).map(([, value]) => value) : NIL_LIST;
    }),
  };
  return { [Symbol.toStringTag]: "scratch", [METHODS]: new Map(Object.entries(methods)) };
}

function defineQuantifier(judge: (found: readonly boolean[]) => boolean): TemplateFunction {
  return define([toList, toAny], (items, list) => judge(items.map((item) => contains(list, item))));
}

function toStructs(value: TemplateValue): readonly TemplateStruct[] {
  return toList(value).map((row) => {
    if (isTemplateStruct(row)) return row;
    throw createTypeError("a list of keys or services", row);
  });
}

function getField(row: TemplateStruct, name: string): TemplateValue {
  if (Object.hasOwn(row, name)) return row[name];
  throw createTypeError(`rows with the field ${name}`, row);
}

function groupBy(
  result: ZeroValueMap,
  rows: readonly TemplateStruct[],
  listGroups: (row: TemplateStruct) => readonly string[],
): TemplateMap {
  const groups = new Map<string, TemplateStruct[]>();
  for (const row of rows)
    for (const name of listGroups(row)) {
      const group = groups.get(name) ?? [];
      group.push(row);
      groups.set(name, group);
    }
  for (const [name, group] of groups) result.set(name, group);
  return result;
}

/** Groups keys by their first segment, which it removes. It drops the keys outside of folders. */
function groupByFolder(pairs: readonly TemplateStruct[]): TemplateMap {
  const folders = new ZeroValueMap(new ZeroValueMap());
  for (const pair of pairs) {
    const [folder = "", key = ""] = toText(getField(pair, "Key")).split(/\/(.*)/s);
    if (key === "") continue;
    if (!folders.has(folder)) folders.set(folder, new ZeroValueMap());
    toWritableMap(folders.get(folder)).set(key, { ...pair, Key: key });
  }
  return folders;
}

/** Joins an instance's metadata values. One marked `|int` is padded, so that the groups sort. */
function buildMetaGroupName(names: string, instance: TemplateStruct): string {
  const meta = toMap(getField(instance, "ServiceMeta"));
  const parts = names.split(",").map((name) => {
    if (!name.endsWith(INTEGER_MARK)) return toText(meta.get(name) || `_no_${name}_`);
    const text = toText(meta.get(name.slice(0, -INTEGER_MARK.length)) || "0");
    if (!/^[-+]?\d+$/.test(text)) throw new Error("an instance's metadata is not an integer");
    return sprintf("%05d", [Number(text)]);
  });
  return parts.join("_").replace(/[^\w-]/gu, "_");
}

/** Nests values by the segments of their paths. */
function explode(entries: readonly (readonly [TemplateValue, TemplateValue])[]): TemplateMap {
  const root = new ZeroValueMap();
  for (const [path, value] of entries) {
    const segments = formatTemplateValue(path).split("/");
    const name = segments.pop() ?? "";
    let folder: Map<string, TemplateValue> = root;
    for (const segment of segments) {
      if (!folder.has(segment)) folder.set(segment, new ZeroValueMap());
      const next = folder.get(segment);
      if (!isTemplateMap(next)) throw new Error(`a folder of "${path}" is also a value`);
      folder = toWritableMap(next);
    }
    if (name !== "") folder.set(name, value);
  }
  return root;
}

/** Merges `source` into `target`, which it changes. Without `overrides`, it fills empty values. */
function merge(
  target: Map<string, TemplateValue>,
  source: TemplateMap,
  overrides: boolean,
): TemplateMap {
  for (const [key, value] of source) {
    const old = target.get(key);
    const typedKey = getTypedKey(source, key);
    if (target instanceof MixedKeyMap && typedKey !== key) target.typedKeys.set(key, typedKey);
    if (isTemplateMap(old) && isTemplateMap(value)) merge(toWritableMap(old), value, overrides);
    else if (overrides || (!isTruthy(old) && !isNil(value))) target.set(key, value);
  }
  return target;
}
